// What the member on the store's thread does when its process ends.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { freePorts } from "@quorate/node";
import { describe, test } from "vitest";
import { ends } from "./ends.ts";
import { allReady, type App, type Machine, newMachine } from "./instances.ts";

const local = { QUORATE_DISCOVER: "local" };
const exited = { status: 3, signal: null };

/** Starts three instances that end by `process.exit`, and whose directories no other instance takes. */
async function startThree({ start }: Machine, variables: Record<string, string> = {}) {
  const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const common = { QUORATE_DISCOVER: addresses.join(), QUORATE_INSECURE: "1", END: "exit" };
  const startAt = (place: number): App => {
    const own = { QUORATE_LISTEN: addresses[place], QUORATE_DATA_DIR: `data-${place}` };
    return start({ ...common, ...own, ...variables }, "hidden");
  };
  const all = [startAt(0), startAt(1), startAt(2)] as const;
  for (const app of await allReady(all)) await app.seesVoters(3);
  return all;
}

/**
 * On a busy machine, one process may really get less processor time than the others. All processes share one
 * disk and the loopback, so no other warning about a slow member is expected.
 */
const aboutSlowProcess = /^quorate: .* has a slow process: .*#one-member-is-slow.*\n/gm;

/** Ends `app`, and returns how it has exited and what it has printed meanwhile. */
async function outcomeOf(app: App) {
  const before = app.process.stderr.length;
  const exit = await app.end();
  const { stdout, stderr } = app.process;
  // These lines come from the application's own `onForming`, and from its task of `lead`.
  const printed = stdout.slice(stdout.indexOf("ending\n")).replaceAll(/^(left|leads) .*\n/gm, "");
  return { exit, stdout: printed, stderr: stderr.slice(before).replaceAll(aboutSlowProcess, "") };
}

describe.concurrent("a process that ends", { timeout: 360_000 }, () => {
  test.for(ends)(
    "by $name does so as without a store, hands over its vote and lead, and keeps a lock with a ttlMs",
    async ({ name, exit }, context) => {
      const { expect } = context;
      const { start } = await newMachine(context);
      const variables = { ...local, END: name };
      const usual = await outcomeOf(await start(variables, "storeless").ready());
      expect(usual.exit).toEqual(exit);
      expect(usual.stdout.includes("the last listener")).toBe(exit.signal === null);

      // Nobody can see that a hidden process has ended, and its leases last for an hour.
      const leader = await start(variables, "hidden").ready();
      const [second, third] = [start(variables, "hidden"), start(local)];
      await allReady([second, third]);
      await leader.ask("lock a");
      await leader.ask("lease leased");
      await leader.ask("lead b");
      await Promise.all([leader.says(/^leads$/m), leader.says(/^hidden$/m)]);
      await third.ask("lead b");
      await third.seesVoters(3);
      await leader.takeOver();

      expect(await outcomeOf(leader)).toEqual(usual);
      await third.says(/^leads$/m);
      expect(await outcomeOf(second)).toEqual(usual);
      await third.ask("put written");
      await third.seesVoters(1);
      expect(third.origins).toEqual(leader.origins);
      // Only closing the store revokes a lease of the application, or one with such a lock.
      expect(await third.ask("isFree a")).toBe(String(name === "store.close"));
      expect((await third.ask("keys")).includes("leased")).toBe(name !== "store.close");
    },
  );

  test.for(["exit", "exception"])(
    "by %s keeps its lead while a later listener of the exit runs",
    async (END, context) => {
      const { start, directory } = await newMachine(context);
      const holder = await start({ ...local, END }, "hidden", "gate").ready();
      const other = await start(local).ready();
      await holder.ask("lead b");
      await holder.says(/^leads$/m);
      await other.ask("lead b");
      await other.answers("candidates b", "2");
      await other.getsSecondVoter(start(local));
      const ended = holder.end();
      await holder.says(/^the last listener/m);
      await other.seesVoters(1);
      context.expect(await other.ask("candidates b")).toBe("2");
      context.expect(other.process.output).not.toMatch(/^leads$/m);
      await writeFile(join(directory, String(holder.process.pid)), "");
      await ended;
      await other.says(/^leads$/m);
    },
  );

  test("keeps its lead if the package signal-exit has callbacks, which run last", async (context) => {
    const { start } = await newMachine(context);
    const holder = await start({ ...local, END: "exit" }, "hidden", "passive").ready();
    const other = await start(local).ready();
    await holder.ask("lead b");
    await holder.says(/^leads$/m);
    await holder.end();
    context.expect(await other.ask("candidates b")).toBe("1");
  });

  test("only in an event that it emits itself keeps its store", async (context) => {
    const { start } = await newMachine(context);
    const app = await start(local).ready();
    await app.ask("lead b");
    await app.says(/^leads$/m);
    await app.ask("emitExit");
    context.expect([await app.ask("candidates b"), await app.ask("put b")]).toEqual(["1", "b"]);
  });

  test("while it seeks its group does not wait for one", async (context) => {
    const { start } = await newMachine(context);
    const [port] = await freePorts(1);
    const app = start({
      QUORATE_DISCOVER: `127.0.0.1:${port}`,
      QUORATE_INSECURE: "1",
      END: "exit",
    });
    await app.says(/1 of the 3 instances/);
    context.expect(await app.end()).toEqual(exited);
  });

  test.for(["SIGKILL", "SIGSTOP"] as const)(
    "without a majority, after the others got %s, gives up leaving",
    async (signal, context) => {
      const [last, ...others] = await startThree(await newMachine(context));
      await last.ask("lock a");
      await last.takeOver();
      for (const { process } of others) process.signal(signal);
      context.expect(await last.end()).toEqual(exited);
    },
  );

  test("together with all others waits for none of them", async (context) => {
    const all = await startThree(await newMachine(context));
    context.expect(await Promise.all(all.map((app) => app.end()))).toEqual(all.map(() => exited));
    for (const { process } of all) context.expect(process.output).not.toContain("has waited");
  });

  test("with two stores leaves both groups", async (context) => {
    const { start } = await newMachine(context);
    const leaver = await start({ ...local, END: "exit" }, "twice").ready();
    const other = await start(local, "twice").ready();
    const third = await start(local, "twice").ready();
    await other.answers("secondVoters", "3");
    await other.getsSecondVoter(third);
    await other.answers("secondVoters", "2");
    context.expect(await leaver.end()).toEqual(exited);
    await Promise.all([other.seesVoters(1), other.answers("secondVoters", "1")]);
    // After a crash, the other instance would have had to join both groups anew.
    context.expect(other.origins).toEqual(leaver.origins);
  });

  test("keeps its vote and its lead if it is told not to leave", async (context) => {
    const machine = await newMachine(context);
    const [first, second, third] = await startThree(machine, { QUORATE_LEAVES_AT_SIGNAL: "0" });
    await first.ask("lead b");
    await first.says(/^leads$/m);
    await third.takeOver();
    context.expect(await first.end()).toEqual(exited);
    context.expect(await third.ask("candidates b")).toBe("1");
    context.expect(await second.end()).toEqual(exited);
    context.expect(Number(await third.ask("voters"))).toBeGreaterThan(1);
  });
});
