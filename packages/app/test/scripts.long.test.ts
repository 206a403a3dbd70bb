// Real processes that find their data directory in use: scripts, commands, successors and mistakes.
import { mkdir, readdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { freePorts, newSecret } from "@quorate/node";
import { describe, test, type TestContext } from "vitest";
import type { Subprocess } from "../../../scripts/processes/group.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { needs } from "../../../scripts/suite/needs.ts";
import { until } from "../../node/test/until.ts";
import { openStore } from "../src/open-store.ts";
import { App } from "./instances.ts";

type Variables = Readonly<Record<string, string | undefined>>;

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));
const ended = { status: 0, signal: null };
const timeoutMs = 180_000;
const patiently = ["--timeout-ms", "60000"];

/** A container: all its processes have the same variables and the same working directory. */
async function newPod(context: TestContext, own: Variables = {}, workingDirectory?: string) {
  const processes = testProcesses(context);
  const directory = workingDirectory ?? processes.directory();
  const [port = 0] = await freePorts(1);
  const variables = {
    QUORATE_DISCOVER: `127.0.0.1:${port}`,
    QUORATE_SECRET: newSecret(),
    QUORATE_EXPECT: "1",
    NODE_ENV: "test",
    ...own,
  };
  const exec = (file: string, words: readonly string[], more?: Variables): Subprocess =>
    processes.node([pathOf(file), ...words], {
      cwd: directory,
      inherits: (name) => !name.startsWith("QUORATE_"),
      env: { ...variables, ...more },
      input: "open",
    });
  const script = (line: string, more?: Variables): Subprocess =>
    exec("script-child.mjs", line.split(" "), more);
  return {
    directory,
    script,
    instance: (...words: string[]): App => new App(exec("instance-child.mjs", words)),
    /** Runs a script to its end, and resolves with its standard output. */
    async run(line: string, more?: Variables): Promise<string> {
      const child = script(line, more);
      context.expect(await child.exited).toEqual(ended);
      return child.stdout.replace("opening\n", "");
    },
    /** Runs the command `quorate` to its end. */
    async command(line: string, more?: Variables): Promise<Subprocess> {
      const child = exec("../../../bin/quorate.js", [...line.split(" "), ...patiently], more);
      await child.exited;
      return child;
    },
  };
}

const fixed = async (): Promise<Variables> => ({
  QUORATE_DISCOVER: undefined,
  QUORATE_CLUSTER: `127.0.0.1:${(await freePorts(1)).join()}`,
});

describe.concurrent("a script inside an instance", { timeout: 360_000 }, () => {
  test.for<[string, () => Promise<Variables>]>([
    ["with a thread", async () => ({})],
    ["without one", async () => ({ QUORATE_THREAD: "0" })],
    ["with a long path", async () => ({ QUORATE_DATA_DIR: "long/".repeat(40) })],
    ["of a fixed member", fixed],
  ])("is its client, and ends by itself: %s", async ([, variables], context) => {
    const pod = await newPod(context, await variables());
    const app = await pod.instance("stays").ready();
    context.expect(await pod.run("put a")).toBe("client\n");
    context.expect((await pod.command("put b value")).exit).toEqual(ended);
    context.expect([await app.ask("keys"), await app.ask("voters")]).toEqual(["a,b", "1"]);
    context.expect(await pod.run("many c")).toBe("client\n300 keys, 500000 letters, number\n");
  });

  test("keeps no member alive that would end by itself", async (context) => {
    const pod = await newPod(context, await fixed());
    const app = await pod.instance("stays").ready();
    await pod.script("repl").printed(/^client$/m, timeoutMs);
    app.process.endInput();
    context.expect(await app.process.exited).toEqual(ended);
  });

  test("needs neither the token nor the port of QUORATE_HTTP", async (context) => {
    const QUORATE_HTTP = `127.0.0.1:${(await freePorts(1)).join()}`;
    const pod = await newPod(context, { QUORATE_HTTP, QUORATE_TOKEN_FILE: "tokens" });
    await writeFile(join(pod.directory, "tokens"), `${newSecret()}\n`);
    await pod.instance().ready();
    context.expect(await pod.run("put a")).toBe("client\n");
    context.expect((await pod.command("get a")).stdout).toContain("value");
  });

  test("stands in for its instance, gives the directory back to the next, and goes on", async (context) => {
    const { expect } = context;
    const pod = await newPod(context);
    const first = await pod.instance().ready();
    const [repl, watcher] = [pod.script("repl"), pod.script("watch b")];
    await repl.printed(/^client$/m, timeoutMs);
    await watcher.printed(/^watching$/m, timeoutMs);
    await first.process.kill();
    const told = (): string => repl.output + watcher.output;
    await until("one takes over", () => told().includes("is now the instance"), timeoutMs);
    expect(told()).toMatch(/a client of the instance in .*quorate-data, which has ended/);
    repl.write("a\n");
    await repl.printed(/^put a$/m, timeoutMs);

    const second = await pod.instance().ready();
    const hasAllSockets = async (): Promise<boolean> => {
      const names = await readdir(join(pod.directory, "quorate-data", ".sockets"));
      return names.length === 2 && names.every((name) => name.includes(`-${second.process.pid}-`));
    };
    await until("the only sockets are those of the new instance", hasAllSockets, timeoutMs);
    repl.write("b\n");
    await watcher.printed(/^saw b$/m, timeoutMs);
    repl.endInput();
    expect(await repl.exited).toEqual(ended);
  });

  test("does not harm an instance that can have no socket, and is told", async (context) => {
    const pod = await newPod(context);
    await mkdir(join(pod.directory, "quorate-data"));
    await writeFile(join(pod.directory, "quorate-data", ".sockets"), "");
    const app = await pod.instance().ready();
    await pod.script("put a").printed(/locked: .*no running instance has a socket/, timeoutMs);
    context.expect(await app.ask("put b")).toBe("b");
  });
});

describe.concurrent("another process with the directory", { timeout: 360_000 }, () => {
  test("waits and becomes the member, if it is the same program", async (context) => {
    const pod = await newPod(context);
    const old = pod.script("serve");
    await old.printed(/^member$/m, timeoutMs);
    const [next, refused] = [pod.script("serve"), pod.script("serve")];
    await refused.printed(/its own QUORATE_DATA_DIR.*has the same command line/, timeoutMs);
    await next.kill();
    const successor = pod.script("serve");
    await successor.printed(/^opening$/m, timeoutMs);
    await old.stop();
    context.expect(await successor.printed(/^(member|client)$/m, timeoutMs)).toBe("member");
  });

  test("waits and becomes the member, if the instance is leaving", async (context) => {
    const pod = await newPod(context);
    const old = await pod.instance("handler").ready();
    old.process.signal("SIGTERM");
    const isLeaving = async (): Promise<boolean> =>
      /"isLeaving":true/.test(await old.ask("forming"));
    await until("it leaves", isLeaving, timeoutMs);
    // One that gives up shows that the time has passed in which they would have become clients.
    await pod.script("put a").printed(/locked: .*is leaving its group/, timeoutMs);
    const successor = pod.script("serve");
    await successor.printed(/^opening$/m, timeoutMs);
    await old.ask("close");
    context.expect(await successor.printed(/^(member|client)$/m, timeoutMs)).toBe("member");
  });

  test("is told that it is only a client, and takes over if it is a service", async (context) => {
    const { expect } = context;
    const pod = await newPod(context);
    const old = await pod.instance().ready();
    const service = pod.script("serve");
    await service.printed(/is a client of process \d+.*DATA_DIR of its own/, timeoutMs);
    await old.ask("put a");
    await old.process.stop();
    await service.printed(/this process is now the instance/, timeoutMs);
    service.write("b\n");
    await service.printed(/^put b$/m, timeoutMs);
    expect((await pod.command("list")).stdout).toMatch(/^a\b.*\nb\b/);
    expect(await service.stop()).toEqual({ status: null, signal: "SIGTERM" });
  });

  test("takes over without jobs or a port, serves scripts, and still ends by itself", async (context) => {
    const pod = await newPod(context);
    const old = await pod.instance().ready();
    const QUORATE_HTTP = `127.0.0.1:${(await freePorts(1)).join()}`;
    const worker = pod.script("repl b", { QUORATE_HTTP, QUORATE_THREAD: "0" });
    await worker.printed(/^client\nreading$/m, timeoutMs);
    await old.process.stop();
    worker.write("a\n");
    await worker.printed(/^put a$/m, timeoutMs);
    context.expect(await pod.run("put b")).toBe("client\n");
    await worker.printed(/^mirrored$/m, timeoutMs);
    worker.endInput();
    context.expect(await worker.exited).toEqual(ended);
  });

  test("gives the directory back after another stand-in, and also to openStore", async (context) => {
    const [discover, secret] = [`127.0.0.1:${(await freePorts(1)).join()}`, newSecret()];
    const pod = await newPod(context, { QUORATE_DISCOVER: discover, QUORATE_SECRET: secret });
    let holder = (await pod.instance().ready()).process;
    for (const line of ["repl a", "repl b"]) {
      const next = pod.script(line);
      await next.printed(/^client\nreading$/m, timeoutMs);
      await holder.kill();
      await (holder = next).printed(/is now the instance/, timeoutMs);
    }
    const returned = await pod.instance().ready();
    context.expect(await returned.ask("voters")).toBe("1");
    await returned.process.kill();
    await holder.printed(/is now the instance[^]*is now the instance/, timeoutMs);
    const dataDir = join(pod.directory, "quorate-data");
    await using store = await openStore({ discover, secret, dataDir, expect: 1, onError() {} });
    context.expect(store.replica.status().state).toBe("running");
  });

  test("ends by itself while it takes over, if it finds no group", async (context) => {
    const pod = await newPod(context);
    const old = await pod.instance().ready();
    const script = pod.script("repl", { QUORATE_MAY_FOUND: "0" });
    await script.printed(/^client$/m, timeoutMs);
    script.signal("SIGSTOP");
    await old.process.kill();
    const dataDir = join(pod.directory, "quorate-data");
    for (const name of await readdir(dataDir)) await rm(join(dataDir, name), { recursive: true });
    script.signal("SIGCONT");
    await script.printed(/MAY_FOUND|mayFound/, timeoutMs);
    script.endInput();
    context.expect(await script.exited).toEqual(ended);
  });

  test("takes over if it has jobs", async (context) => {
    const pod = await newPod(context);
    const old = await pod.instance().ready();
    const worker = await pod.instance("job").ready();
    await worker.says(/^ran$/m);
    await old.process.kill();
    await worker.says(/this process is now the instance[^]*^ran$/m);
    await worker.ask("close");
    context.expect(await worker.process.exited).toEqual(ended);
  });

  test("never uses the store of another group", async (context) => {
    const pod = await newPod(context);
    const app = await pod.instance().ready();
    const stranger = pod.script("put a", { QUORATE_CLUSTER_ID: "other" });
    await stranger.printed(
      /locked: .*its own QUORATE_DATA_DIR.*belongs to another group/,
      timeoutMs,
    );
    context.expect(await app.ask("keys")).toBe("");
  });
});

describe.concurrent("the command inside an instance", { timeout: 360_000 }, () => {
  test("says what an instance waits for that has no group yet", async (context) => {
    const pod = await newPod(context, { QUORATE_EXPECT: "3" });
    const reason = await pod.instance().says(/^quorate: \w+: (.{20})/m);
    const tells = async (): Promise<boolean> =>
      (await pod.command("status")).stdout.includes(reason);
    await until("the status has the reason", tells, timeoutMs);
  });

  test.for<[string, () => Promise<Variables>]>([
    ["an instance", async () => ({})],
    ["a local process", async () => ({ QUORATE_DISCOVER: "local" })],
    ["a fixed member", fixed],
  ])("saves a snapshot of %s", async ([, variables], context) => {
    const pod = await newPod(context, await variables());
    await (await pod.instance("stays").ready()).ask("put a");
    const { output } = await pod.command("snapshot save backup");
    context.expect(output).toMatch(/saved to backup: index \d+, 1 keys, verified/);
  });

  test("finds a fixed member below its data directory, also for a flight record", async (context) => {
    const { expect } = context;
    const pod = await newPod(context, await fixed());
    const none = await pod.command("flight-record --out none.qfr");
    expect([none.exit?.status, none.stderr]).toEqual([2, expect.stringContaining("--endpoints")]);
    await pod.instance("stays").ready();
    expect
      .soft((await pod.command("flight-record --out a.qfr")).output)
      .toContain("saved to a.qfr");
    const named = await pod.command("flight-record --out b.qfr --endpoints dir:quorate-data");
    expect(named.output).toContain("saved to b.qfr");
  });

  test("finds the temporary directory of an instance that cannot make its own", async (context) => {
    needs("Linux");
    const TMPDIR = testProcesses(context).directory();
    const pod = await newPod(context, { TMPDIR }, "/proc");
    await pod.instance().ready();
    context.expect(await pod.run("put a")).toBe("client\n");
    context.expect((await pod.command("status")).stdout).toContain(`dir:${TMPDIR}/quorate-data-`);
  });

  test("finds a local group, also after one process was killed", async (context) => {
    const { expect } = context;
    const pod = await newPod(context, { QUORATE_DISCOVER: "local" });
    const bare = { QUORATE_DISCOVER: undefined, QUORATE_SECRET: undefined };
    const first = await pod.instance().ready();
    const second = await pod.instance("job").ready();
    await second.says(/^ran$/m);
    expect((await pod.command("put a 1", bare)).exit).toEqual(ended);
    expect((await pod.command("status", bare)).stdout).toMatch(/dir:.*quorate-data/);
    expect((await pod.command("jobs", bare)).stdout).toContain("report");
    await first.process.kill();
    const get = "get a --endpoints dir:quorate-data";
    expect((await pod.command(get, bare)).stdout).toMatch(/^1\n?$/);
  });
});

describe.concurrent("a script beside a local server", { timeout: 360_000 }, () => {
  test.for(["close", "exit"])("leaves its watches alone: %s", async (end, context) => {
    const pod = await newPod(context, { QUORATE_DISCOVER: "local" });
    const server = pod.script("watch k");
    await server.printed(/^watching$/m, timeoutMs);
    for (const key of ["k1", "k2"]) {
      await pod.run(`${end} ${key}`);
      await server.printed(new RegExp(`^saw ${key}$`, "m"), timeoutMs);
    }
    await pod.command("put k3 value");
    await server.printed(/^saw k3$/m, timeoutMs);
    context.expect(server.output).not.toMatch(/continued|Error/);
  });
});
