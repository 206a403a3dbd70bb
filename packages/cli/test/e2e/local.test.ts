import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freeRange } from "@quorate/node";
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";
import type { Subprocess } from "../../../../scripts/processes/group.ts";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { needs } from "../../../../scripts/suite/needs.ts";
import { until } from "../../../node/test/until.ts";
import { run, startCommand } from "../command-process.ts";
import { runHere } from "../run-here.ts";

const nodeCount = 3;
let directory: string;
let httpPort: number;
let peerPort: number;
let etcdPort: number;
let processes: Subprocess[];

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "quorate-local-"));
  const first = await freeRange(3 * nodeCount);
  [httpPort, peerPort, etcdPort, processes] = [first, first + nodeCount, first + 2 * nodeCount, []];
});

afterEach(async () => {
  for (const local of processes) {
    local.signal("SIGTERM");
    await local.exited;
    await until("its nodes are gone", () => pidsOf(local).every((pid) => !isAlive(pid)));
  }
  await rm(directory, { recursive: true, force: true });
});

function start(commandLine: readonly string[]): Subprocess {
  needs("signals");
  const process = startCommand(commandLine, { cwd: directory });
  processes.push(process);
  return process;
}

function startLocal(): Subprocess {
  const ports = ["--http-port", httpPort, "--peer-port", peerPort, "--etcd-port", etcdPort];
  return start(["local", ...ports.map(String)]);
}

async function printed(command: Subprocess, text: string | RegExp): Promise<void> {
  try {
    const isThere = (): boolean =>
      typeof text === "string" ? command.stdout.includes(text) : text.test(command.stdout);
    await until(`"${text}" is printed`, isThere);
  } catch (cause) {
    throw new Error(`${command.stdout}${command.stderr}`, { cause });
  }
}

/** Starts `local`, and waits for all its nodes. It prints its advice as soon as two have elected a leader. */
async function startServing(): Promise<Subprocess> {
  const local = startLocal();
  await printed(local, "Ctrl-C stops all nodes.");
  for (let at = 0; at < nodeCount; at++) {
    const ask = () => fetch(`http://127.0.0.1:${httpPort + at}/readyz`).catch(() => undefined);
    await until(`node ${at + 1} is ready`, async () => (await ask())?.ok === true);
  }
  return local;
}

/** The process ids of the nodes, as they were printed at the start. */
function pidsOf(local: Subprocess): number[] {
  return [...local.stdout.matchAll(/^ {2}node \d .* pid (\d+)$/gm)].map(([, pid]) => Number(pid));
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

/** The command lines in what was printed, as `npx --no-install quorate ...` or as a call to kill. */
function suggestions(local: Subprocess): string[][] {
  const lines = [...local.stdout.matchAll(/^ {2}((?:npx --no-install quorate|kill) .*)$/gm)];
  return lines.map(([, line]) => (line ?? "").split(" "));
}

longTest("local prints where its nodes are and commands that work", async () => {
  const first = await startServing();
  expect(pidsOf(first)).toHaveLength(nodeCount);
  const [, link = ""] = /in your browser: .*?(http:[^ ]+\/)/.exec(first.stdout) ?? [];
  expect(await (await fetch(link)).text()).toContain('name="quorate-group" content="here"');
  expect(first.stdout).toContain(
    "For other ports: npx --no-install quorate local --http-port PORT",
  );
  expect(first.stdout).toMatch(/^Node \d leads, in term \d+\.$/m);
  for (let at = 0; at < nodeCount; at++) {
    const [http, peers] = [`http://127.0.0.1:${httpPort + at}`, `127.0.0.1:${peerPort + at}`];
    const etcd = `etcd 127.0.0.1:${etcdPort + at}`;
    expect(first.stdout).toContain(`node ${at + 1}  ${http}  ${etcd}  peers ${peers}  pid `);
  }

  const [put = [], get = [], status = [], kill = []] = suggestions(first);
  expect((await run(put.slice(3))).exit.status).toBe(0);
  expect((await runHere(get.slice(3))).stdout).toBe("hello");
  expect((await runHere(status.slice(3))).stdout).toContain("leader");
  expect(kill.slice(0, 2)).toEqual(["kill", "-9"]);
  expect(pidsOf(first)).toContain(Number(kill[2]));

  first.signal("SIGINT");
  expect([await first.exited, first.stderr]).toEqual([{ status: 0, signal: null }, ""]);
  expect(pidsOf(first).some(isAlive)).toBe(false);
  expect(existsSync(join(directory, "data/local/node-1"))).toBe(true);
});

longTest("local goes on without etcd's port and a killed leader, and says so", async () => {
  const blocker = createServer().unref();
  await new Promise<void>((resolve) => blocker.listen(etcdPort, "127.0.0.1", resolve));
  onTestFinished(() => void blocker.close());
  const local = await startServing();
  expect(local.stdout).toContain(`Node 1 does not serve etcd's API: port ${etcdPort} is in use.`);
  expect(local.stdout).toContain(`etcdctl --endpoints=127.0.0.1:${etcdPort + 1},`);
  const [put = [], get = [], , kill = []] = suggestions(local);
  const pid = Number(kill[2]);
  process.kill(pid, "SIGKILL");
  await printed(local, `(pid ${pid}) was killed by SIGKILL.`);
  await printed(local, /Node \d leads, in term \d+\.\n[^]*Node \d leads, in term \d+\./);
  expect((await runHere(put.slice(3))).exit.status).toBe(0);
  expect((await runHere(get.slice(3))).stdout).toBe("hello");

  const [restart = []] = suggestions(local).slice(4);
  expect(restart.slice(0, 4)).toEqual(["npx", "--no-install", "quorate", "serve"]);
  const restarted = start(restart.slice(3));
  await printed(local, /Node \d is back/);

  local.signal("SIGINT");
  await local.exited;
  expect(local.stdout).toMatch(
    /^All nodes have stopped, except what you started: node \d \(pid \d+\)\. The data stays\.$/m,
  );
  expect(restarted.exit).toBe(undefined);
});

longTest("local keeps its data, spares a removed node, and ends with its last", async () => {
  const first = await startServing();
  const endpoints = ["--endpoints", `http://127.0.0.1:${httpPort}`];
  expect((await runHere(["put", "kept", "yes", ...endpoints])).exit.status).toBe(0);
  expect((await runHere(["member", "remove", "3", ...endpoints])).exit.status).toBe(0);
  await printed(first, "The group has removed node 3 for good, and carries on without it.");
  expect(first.stdout).not.toContain("Start it again");
  first.signal("SIGINT");
  await first.exited;

  const second = startLocal();
  await printed(second, "The group has removed node 3 for good, and carries on without it.");
  await printed(second, "Ctrl-C stops all nodes.");
  expect((await runHere(["get", "kept", ...endpoints])).stdout).toBe("yes");
  expect((await runHere(["put", "k", "v", ...endpoints])).exit.status).toBe(0);

  for (const pid of pidsOf(second).slice(0, 2)) process.kill(pid, "SIGKILL");
  expect((await second.exited).status).toBe(1);
});

test("local starts nothing if a port is busy, and names it", async () => {
  const blocker = createServer();
  await new Promise<void>((resolve) => blocker.listen(peerPort + 1, "127.0.0.1", resolve));
  const local = startLocal();
  expect((await local.exited).status).toBe(2);
  await new Promise((resolve) => blocker.close(resolve));
  expect(local.stderr).toContain(`port ${peerPort + 1}, where peers reach node 2, is in use`);
  expect(local.stderr).toContain(
    "For other ports: npx --no-install quorate local --http-port PORT",
  );
  expect(local.stdout).toBe("");
  expect(existsSync(join(directory, "data"))).toBe(false);
});

longTest("local refuses data in use or of another size, and no node outlives it", async () => {
  const local = await startServing();
  const other = String(await freeRange(2 * nodeCount));
  const ports = [
    "--http-port",
    other,
    "--peer-port",
    String(Number(other) + nodeCount),
    "--no-etcd",
  ];

  const size = await run(["local", "--nodes", "1", ...ports], { cwd: directory });
  expect(size.exit.status).toBe(2);
  expect(size.stderr).toContain("which is not a cluster of 1");

  const second = start(["local", ...ports]);
  expect((await second.exited).status).toBe(2);
  expect(second.stdout).toContain("is in use by process");
  expect((await runHere((suggestions(local)[0] ?? []).slice(3))).exit.status).toBe(0);

  const pids = pidsOf(local);
  expect(pids.every(isAlive)).toBe(true);
  await local.kill();
  await until("all nodes have stopped", () => !pids.some(isAlive));
});
