// Real processes with QUORATE_DISCOVER=local, and what developers and process managers do to them.
import { readdir, readFile, rm, utimes, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { at } from "@quorate/core";
import { freePorts } from "@quorate/node";
import { describe, test } from "vitest";
import { until } from "../../node/test/until.ts";
import { allReady, type App, newMachine } from "./instances.ts";

const local = { QUORATE_DISCOVER: "local" };

/** Finds the folder that `app` has held last, in a group of three. */
async function folderOf(app: App, root: string): Promise<string> {
  for (const folder of ["1", "2", "3"].map((name) => join(root, name))) {
    const address = await readFile(join(folder, "address"), "utf8");
    if (address.startsWith(`${app.process.pid} `)) return folder;
  }
  throw new Error(`process ${app.process.pid} has no folder in ${root}`);
}

/** Makes the folder of `app` the first choice of the next process. */
async function touchLogOf(app: App, root: string): Promise<void> {
  const later = new Date(Date.now() + 3_600_000);
  const folder = await folderOf(app, root);
  const logs = (await readdir(folder)).filter((name) => name.endsWith(".wal"));
  for (const name of logs) await utimes(join(folder, name), later, later);
}

describe.concurrent("local processes", { timeout: 360_000 }, () => {
  test("one keeps its group and its data when it is stopped or killed", async (context) => {
    const { start } = await newMachine(context);
    const first = await start(local).ready();
    await first.ask("put a");
    await first.process.stop("SIGTERM");
    const second = await start(local).ready();
    await second.ask("put b");
    await second.process.kill();
    const third = await start(local).ready();
    context.expect(await third.ask("keys")).toBe("a,b");
  });

  test("three are one group, which one of them goes on with after all are killed", async (context) => {
    const { expect } = context;
    const { start, directory } = await newMachine(context);
    const three = await allReady([start(local), start(local), start(local)]);
    expect(new Set(three.map((app) => app.origins[0])).size).toBe(1);
    await at(three, 0).seesVoters(3);
    // Its log lacks the key.
    at(three, 2).process.signal("SIGSTOP");
    await at(three, 0).ask("put a");
    await Promise.all(three.map((app) => app.process.kill()));
    await touchLogOf(at(three, 2), join(directory, "quorate-data"));

    const one = await start(local).ready();
    await one.ask("put b");
    expect(one.process.output).not.toContain("may be lost");
    // It has not seen the group run, so the folders could be old copies, and fencing tokens must jump.
    expect(await one.ask("wasRestored")).toBe("true");
    // With the old logs, these two would be a majority.
    await one.process.kill();
    const two = await allReady([start(local), start(local)]);
    for (const app of two) expect(await app.ask("keys")).toBe("a,b");
  });

  test("one warns if it goes on from an old folder, since the others are gone", async (context) => {
    const { start, directory } = await newMachine(context);
    const three = await allReady([start(local), start(local), start(local)]);
    for (const app of three) await app.seesVoters(3);
    await at(three, 0).ask("put a");
    await at(three, 2).answers("keys", "a");
    await at(three, 2).process.kill();
    await at(three, 0).ask("put b");
    const newest = three.slice(0, 2);
    await Promise.all(newest.map((app) => app.process.kill()));
    const root = join(directory, "quorate-data");
    const folders = await Promise.all(newest.map((app) => folderOf(app, root)));
    for (const folder of folders) await rm(folder, { recursive: true });

    const one = await start(local, "warnings").ready();
    context.expect(await one.ask("keys")).toBe("a");
    context
      .expect(one.process.stdout)
      .toMatch(/^warned log_lost .* writes may be lost, because .* only 1 of the 3 voters/m);
  });

  test("one warns if it completes a continuation that another has begun", async (context) => {
    const { start, directory } = await newMachine(context);
    const first = await start(local).ready();
    await first.ask("put a");
    await first.process.kill();
    // This is what a process leaves if it ends just after it has chosen the log.
    const state = JSON.stringify({ kind: "retiring", reason: "continued" });
    await writeFile(join(directory, "quorate-data", "1", "instance.state"), state);

    const second = await start(local, "warnings").ready();
    context.expect(await second.ask("keys")).toBe("a");
    context.expect(second.process.stdout).toMatch(/^warned log_lost .* has not compared its log/m);
  });

  test("one of two goes on if the other is killed, but not while it is suspended", async (context) => {
    const { expect } = context;
    const { start } = await newMachine(context);
    const survivor = await start(local).ready();
    const other = await start(local).ready();
    await survivor.getsSecondVoter(start(local));
    await survivor.ask("watch b");
    await other.ask("put a");
    other.process.signal("SIGSTOP");
    await survivor.says(/has no leader/);
    expect(survivor.process.output).not.toContain("continued");
    await other.process.kill();
    await survivor.says(/^continued/m);
    expect(await survivor.ask("keys")).toBe("a");
    await survivor.ask("put b");
    expect(await survivor.ask("change")).toBe("b");
    expect(survivor.process.output).not.toContain("may be lost");
  });

  test("a reload replaces one process by another", async (context) => {
    const { start } = await newMachine(context);
    const old = await start(local).ready();
    await old.ask("put a");
    const next = await start(local).ready();
    await old.process.stop("SIGINT");
    await next.ask("put b");
    context.expect([await next.ask("keys"), next.origins]).toEqual(["a,b", old.origins]);
  });

  test("with one QUORATE_HTTP all start, and the port passes from one to the next", async (context) => {
    const { start } = await newMachine(context);
    const address = `127.0.0.1:${(await freePorts(1)).join()}`;
    const variables = { ...local, QUORATE_HTTP: address };
    const first = await start(variables).ready();
    const second = await start(variables).ready();
    const serves = async ({ process: { pid } }: App): Promise<boolean> => {
      const answer = await fetch(`http://${address}/v1/status`).catch(() => undefined);
      return (await answer?.text())?.includes(`"pid":${pid}`) === true;
    };
    context.expect(await serves(first)).toBe(true);
    await first.process.stop("SIGINT");
    await until("the other serves", () => serves(second), 180_000);
    const stranger = start({ ...variables, QUORATE_DATA_DIR: "other" });
    await stranger.says(/cannot serve at QUORATE_HTTP.*EADDRINUSE/);
  });

  test("one takes over the directory of fixed members, once they have stopped", async (context) => {
    const { start } = await newMachine(context);
    const fixed = {
      QUORATE_CLUSTER: (await freePorts(3)).map((port) => `127.0.0.1:${port}`).join(),
    };
    const members = await allReady([start(fixed), start(fixed)]);
    await at(members, 0).ask("put a");
    const one = start(local);
    await Promise.all(members.map((app) => app.process.kill()));
    await one.ready();
    context.expect(await one.ask("keys")).toBe("a");
  });
});
