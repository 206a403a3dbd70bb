import { once } from "node:events";
import { chmod, mkdir, mkdtemp, readdir, rm } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { RaftError } from "@quorate/core";
import { freePorts, freeRange, version } from "@quorate/node";
import { createHttpServer, type HttpServer } from "@quorate/server";
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  expect,
  onTestFinished,
  test,
  vi,
} from "vitest";
import { ProcessGroup, type Subprocess } from "../../../scripts/processes/group.ts";
import { longTest } from "../../../scripts/suite/effort.ts";
import { needs } from "../../../scripts/suite/needs.ts";
import { until } from "../../node/test/until.ts";
import { MemoryReplica } from "../../server/test/memory-replica.ts";
import { isAboutLoad } from "./cluster.ts";
import { run, startCommand } from "./command-process.ts";
import { runHere } from "./run-here.ts";

let replica: MemoryReplica;
let server: HttpServer;
let url: string;
let endpoints: string[];
let directory: string;
const processes = new ProcessGroup();

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "quorate-cli-"));
});

beforeEach(async () => {
  replica = new MemoryReplica();
  server = createHttpServer(replica);
  url = `http://127.0.0.1:${await server.listen("127.0.0.1", 0)}`;
  endpoints = ["--endpoints", url];
});

afterEach(async () => {
  await processes.close();
  await server.close();
});

afterAll(() => rm(directory, { recursive: true, force: true }));

/** The options of a cluster of one, with a data directory named `name`. */
async function serveOptions(
  name: string,
): Promise<{ readonly http: string; readonly options: string[] }> {
  const [port, httpPort] = await freePorts(2);
  const http = `127.0.0.1:${httpPort}`;
  const options = ["--id", "1", "--cluster", `1=127.0.0.1:${port}`, "--http", http];
  return {
    http,
    options: [
      ...["serve", ...options, "--data-dir", join(directory, name)],
      ...["--tick-ms", "20", "--segment-bytes", "65536"],
    ],
  };
}

function start(commandLine: readonly string[]): Subprocess {
  return startCommand(commandLine, {}, processes);
}

function isReady(http: string): () => Promise<boolean> {
  return () =>
    fetch(`http://${http}/readyz`).then(
      (response) => response.ok,
      () => false,
    );
}

test("put, get and delete do what they say, with status 0, or 1 for no such key", async () => {
  const put = await run(["put", "greeting", "hello", ...endpoints]);
  expect([put.exit.status, put.stdout, put.stderr]).toEqual([0, "stored at index 2\n", ""]);
  const get = await run(["get", "greeting", ...endpoints]);
  expect([get.exit.status, get.stdout, get.stderr]).toEqual([0, "hello", ""]);
  const local = await runHere(["get", "greeting", "--local", ...endpoints]);
  expect([local.exit.status, local.stdout]).toEqual([0, "hello"]);
  expect(replica.lastOptions?.consistency).toBe("local");
  const remove = await run(["delete", "greeting", ...endpoints]);
  expect([remove.exit.status, remove.stdout]).toEqual([0, "deleted at index 4\n"]);
  for (const command of ["get", "delete"]) {
    const missing = await runHere([command, "greeting", ...endpoints]);
    expect([missing.exit.status, missing.stdout]).toEqual([1, ""]);
    expect(missing.stderr).toBe("quorate: greeting: not found\n");
  }
});

longTest("put reads any bytes from standard input, and get writes them", async () => {
  const input = Buffer.from(Array.from({ length: 70_000 }, (_, at) => at % 256));
  expect((await run(["put", "bytes", "-", ...endpoints], { input })).exit.status).toBe(0);
  expect(input.equals((await run(["get", "bytes", ...endpoints])).stdoutBytes)).toBe(true);
  const input2 = Buffer.alloc(1024 * 1024 + 1);
  const tooLarge = await run(["put", "bytes", "-", ...endpoints], { input: input2 });
  expect([tooLarge.exit.status, tooLarge.stderr]).toEqual([
    2,
    "quorate: cannot read standard input: it has more than 1048576 bytes\n",
  ]);
});

test("get says what it rests on, how old it may be, and what it must see", async () => {
  await runHere(["put", "a", "1", ...endpoints]);
  for (const [options, expected] of [
    [[], { consistency: "linearizable" }],
    [["--consistency", "lease", "--at-least", "1"], { consistency: "lease", atLeast: 1 }],
    [["--staleness-ms", "50"], { consistency: "local", stalenessMsMax: 50 }],
  ] as const) {
    expect((await runHere(["get", "a", ...options, ...endpoints])).stdout).toBe("1");
    expect(replica.lastOptions).toMatchObject(expected);
  }
});

test("status shows every node, and one that does not answer as such", async () => {
  await runHere(["put", "a", "1", ...endpoints]);
  const dead = `http://127.0.0.1:${await freeRange(1)}`;
  const both = ["--endpoints", `${url},${dead}`];
  const table = await runHere(["status", ...both]);
  expect(table.exit.status).toBe(0);
  expect(table.stdout).toMatch(/1 │ http:\S+ +│ leader +│ +1 │ +1 │ +2 │ +2 │ 1-2 │ +none │/);
  expect(table.stdout).toMatch(/^The group needs attention\.\nnext loss: There is only one member/);
  expect(table.stdout).toContain("voters 1; since index 0");
  expect(table.stdout).toMatch(/\? │ http:\S+ +│ unreachable: .*ECONNREFUSED/);

  const json = await runHere(["status", "--json", ...both]);
  expect(JSON.parse(json.stdout)).toMatchObject([
    { kind: "reached", endpoint: url, status: { id: 1, role: "leader", commitIndex: 2 } },
    { kind: "unreachable", endpoint: dead },
  ]);
});

test("status tells why a node leads no more, as its log does", async () => {
  replica.state = { role: "follower", stepDownReason: "newer-term", leadershipEnd: "transferred" };
  expect((await runHere(["status", ...endpoints])).stdout).toContain("led until: transferred");
});

longTest("status --watch looks again until it is interrupted", async () => {
  const watch = start(["status", "--watch", "--json", ...endpoints]);
  await until("it looked twice", () => watch.stdout.split("\n").length > 2);
  watch.signal("SIGINT");
  expect(await watch.exited).toEqual({ status: 0, signal: null });
});

test("status 3 says that nothing answered and nothing was done", async () => {
  const dead = ["--endpoints", `http://127.0.0.1:${await freeRange(1)}`, "--timeout-ms", "200"];
  for (const command of [
    ["put", "a", "1"],
    ["get", "a"],
    ["get", "a", "--local"],
    ["delete", "a"],
    ["status"],
  ]) {
    const result = await runHere([...command, ...dead]);
    expect([command, result.exit.status]).toEqual([command, 3]);
    if (command[0] === "status") continue;
    expect(result.stderr).toContain("quorate: unavailable: ");
    expect(result.stderr).toMatch(/\nTo see why, run: quorate status --endpoints \S+:\d+\S?\n$/);
  }
});

/** Stops the clocks of commands in this process: time is up when a test says so, however slow the machine. */
function stopClocks(...toFake: ("performance" | "setTimeout" | "clearTimeout")[]): void {
  vi.useFakeTimers({ toFake });
  onTestFinished(() => void vi.useRealTimers());
}

test("status 4 says that nobody knows what became of a write, and never of a read", async () => {
  const failure = new RaftError("leadership_lost", "the leader changed");
  replica.failure = failure;
  const read = await runHere(["get", "a", "--timeout-ms", "200", ...endpoints]);
  expect(read.exit.status).toBe(3);

  replica.failure = undefined;
  const propose = replica.propose.bind(replica);
  stopClocks("performance");
  for (const command of [
    ["put", "a", "1"],
    ["delete", "a"],
  ]) {
    // The session is opened, and then each attempt takes 20 s.
    vi.spyOn(replica, "propose")
      .mockImplementationOnce(propose)
      .mockImplementation(() => {
        vi.advanceTimersByTime(20_000);
        return Promise.reject(failure);
      });
    const result = await runHere([...command, "--timeout-ms", "50000", ...endpoints]);
    expect(result.exit.status).toBe(4);
    expect(result.stderr).toContain("the leader changed; trying again for up to 10 s\n");
    const verdict =
      "quorate: leadership_lost: the leader changed\nIt may or may not take effect.\n";
    expect(result.stderr.slice(-verdict.length)).toBe(verdict);
  }
});

test("status 4 follows a write that was sent and not answered", async () => {
  stopClocks("performance", "setTimeout", "clearTimeout");
  const silent = createServer((request, response) => {
    if (request.url === "/v1/sessions") response.end('{"session":1,"ttlMs":600000}');
    else vi.advanceTimersByTime(200);
  });
  await once(silent.listen(0, "127.0.0.1"), "listening");
  const where = `http://127.0.0.1:${(silent.address() as AddressInfo).port}`;
  const result = await runHere(["put", "a", "1", "--endpoints", where, "--timeout-ms", "200"]);
  silent.closeAllConnections();
  await new Promise((resolve) => silent.close(resolve));
  expect(result.exit.status).toBe(4);
});

test.each([
  [[], "Usage: quorate"],
  [["frobnicate"], "unknown command"],
  [["put", "a"], "missing required argument"],
  [["put", "a", "b", "c"], "too many arguments"],
  [["get", ""], "the key has 0 bytes"],
  [["get", "k".repeat(1025)], "the key has 1025 bytes"],
  [["get", "a", "--endpoints", "127.0.0.1:1"], "must be http://host:port"],
  [["get", "a", "--timeout-ms", "0"], "must be an integer from 1"],
  [["get", "a", "--frob"], "unknown option"],
  [["serve", "--id", "1"], "required option"],
  [["serve", "--id", "0"], "must be an integer of at least 1"],
  [["serve", "--cluster", "1=a"], "is not an address"],
  [["serve", "--priority", "1001"], "must be an integer from 0 to 1000"],
  [["serve", "--join", "nowhere"], "must be http://host:port"],
  [["serve", "--advertise", "127.0.0.1:0"], "must have a port of at least 1"],
  [["get", "a", "--consistency", "strong"], "Allowed choices are linearizable, lease, local"],
  [["get", "a", "--local", "--consistency", "lease"], "cannot be used with"],
  [["get", "a", "--consistency", "lease", "--staleness-ms", "1"], "works with local reads only"],
  [["get", "a", "--at-least", "-1"], "must be an integer from 0"],
  [["local", "--nodes", "10"], "must be an integer from 1 to 9"],
  [["local", "--http-port", "7002"], "overlap"],
])("status 2 and a message follow the command line %j", async (commandLine, message) => {
  const result = await runHere(commandLine);
  expect(result.exit.status).toBe(2);
  expect(result.stderr).toContain(message);
  expect(result.stdout).toBe("");
});

longTest("--version and --help answer on standard output with status 0", async () => {
  const printed = await run(["--version"]);
  expect([printed.exit.status, printed.stdout]).toEqual([0, `${version}\n`]);
  expect((await run(["--help"])).stdout).toContain("Usage: quorate");
  for (const command of [
    ...["", "serve", "local", "put", "get", "delete", "status", "transfer"],
    ...["member", "member add", "member set", "snapshot", "snapshot save", "snapshot restore"],
  ]) {
    const help = await runHere([...command.split(" "), "--help"].filter((word) => word !== ""));
    expect([command, help.exit.status, help.stderr]).toEqual([command, 0, ""]);
    expect(help.stdout).toContain(`Usage: quorate ${command}`);
  }
});

test("a Node.js that is too old is named as such, with status 2", async () => {
  const old = 'Object.defineProperty(process, "versions", { value: { node: "24.24.0" } })';
  const env = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(old)}` };
  const { exit, stderr } = await run(["status"], { env });
  expect([exit.status, stderr]).toEqual([
    2,
    "quorate: needs Node.js 26 or newer, and this is 24.24.0\n",
  ]);
});

test.for([
  ["is private", 0o700, true],
  ["others can write to", 0o777, false],
  ["is shared like /tmp", 0o1777, false],
  ["is missing", undefined, false],
] as const)(
  "with a home that %s, the command caches its code only if that is safe",
  async ([, mode, isCached]) => {
    needs("Linux");
    const parent = await mkdtemp(join(directory, "homes-"));
    const HOME = join(parent, "home");
    if (mode !== undefined) await mkdir(HOME).then(() => chmod(HOME, mode));
    const env = {
      HOME,
      TMPDIR: parent,
      XDG_CACHE_HOME: "",
      NODE_COMPILE_CACHE: "",
      NODE_OPTIONS: "",
    };
    const { exit, stderr } = await run(["--version"], { env });
    expect([exit.status, stderr]).toEqual([0, ""]);
    const created = (await readdir(parent, { recursive: true })).filter((path) => path !== "home");
    expect(created.length > 0).toBe(isCached);
    expect(created.some((path) => /^home\/\.cache\/quorate\/.+\/./.test(path))).toBe(isCached);
  },
);

longTest("whoever reads the output may stop before its end", async () => {
  for (const command of ["--help", "serve --help", "sim --seed 1"]) {
    const process = startCommand(command.split(" "), {}, processes);
    process.stopReading();
    expect([command, (await process.exited).status, process.stderr]).toEqual([command, 0, ""]);
  }
});

test("get fails if its output cannot be written", async () => {
  needs("Linux");
  await runHere(["put", "key", "value", ...endpoints]);
  const within = ["sh", "-c", 'exec "$@" > /dev/full', "sh"];
  const { exit, stderr } = await run(["get", "key", ...endpoints], { within });
  expect([exit.status, stderr]).toEqual([
    2,
    "quorate: the output is incomplete: ENOSPC: no space left on device, write\n",
  ]);
});

longTest("serve stops on SIGTERM with status 0, and finds its data again", async () => {
  const { http, options } = await serveOptions("again");
  const client = ["--endpoints", `http://${http}`];
  for (let life = 1; life <= 2; life++) {
    const node = start(options);
    await until("the node is ready", isReady(http));
    if (life === 1) await runHere(["put", "kept", "yes", ...client]);
    expect((await runHere(["get", "kept", ...client])).stdout).toBe("yes");
    node.signal("SIGTERM");
    expect([await node.exited, node.stderr]).toEqual([{ status: 0, signal: null }, ""]);
    const messages = messagesOf(node.stdout);
    expect(messages).toContain("node 1 leads");
    expect(messages.filter((message) => message.startsWith("stop"))).toEqual([
      "stopping",
      "stopped",
    ]);
    expect(messages.at(-1)).toBe("stopped");
  }
});

longTest("serve logs elections and leaders, and nothing for each entry", async () => {
  const { http, options } = await serveOptions("quiet");
  const node = start(options);
  await until("the node is ready", isReady(http));
  // What a process writes arrives some time later.
  for (const line of [
    '"message":"election started"',
    '"message":"node 1 leads"',
    " serves",
    "uses format 4",
  ]) {
    await until(`${line} is logged`, () => node.stdout.includes(line));
  }
  const before = node.stdout;
  for (let at = 0; at < 50; at++) {
    await fetch(`http://${http}/v1/kv/${at}`, { method: "PUT", body: "x" });
  }
  node.signal("SIGTERM");
  await node.exited;
  const messages = messagesOf(node.stdout.slice(before.length));
  expect(messages).toEqual(["stopping", "no longer the leader", "stopped"]);
});

/** What was logged, but for findings about load, and what a leader records of members after its election. */
function messagesOf(log: string): string[] {
  const lines = log
    .trimEnd()
    .split("\n")
    .filter((line) => !isAboutLoad(line));
  const messages = lines.map((line) => (JSON.parse(line) as { message: string }).message);
  return messages.filter((message) => message !== "members changed");
}

longTest("serve refuses a cluster that does not name the node, with status 2", async () => {
  const { options } = await serveOptions("nameless");
  const result = await run([...options, "--id", "2"]);
  expect([result.exit.status, result.stdout]).toEqual([2, ""]);
  expect(result.stderr).toContain("does not name this node");
});

longTest("serve refuses the data of another process or cluster, with status 2", async () => {
  const { http, options } = await serveOptions("locked");
  const node = start(options);
  await until("the node is ready", isReady(http));
  const second = await run(options);
  expect(second.exit.status).toBe(2);
  expect(second.stderr).toContain("is in use by process");
  expect(await isReady(http)()).toBe(true);

  node.signal("SIGINT");
  expect((await node.exited).status).toBe(0);
  const other = await run([...options, "--cluster-id", "other"]);
  expect(other.exit.status).toBe(2);
  expect(other.stderr).toContain("other");
});

longTest("serve says which address it cannot listen on, with status 2", async () => {
  const busy = url.replace("http://", "");
  const { options } = await serveOptions("busy");
  const http = await run([...options, "--http", busy]);
  expect(http.exit.status).toBe(2);
  expect(http.stderr).toContain(`--http: cannot listen for clients on ${busy}`);
  const peer = await run([...options, "--cluster", `1=${busy}`]);
  expect(peer.exit.status).toBe(2);
  expect(peer.stderr).toContain(busy);
});

longTest("serve makes no data directory that it cannot use, and says why", async () => {
  needs("POSIX files");
  const { options } = await serveOptions("unused");
  const result = await run([...options, "--data-dir", "/dev/null/x"]);
  expect(result.exit.status).toBe(1);
  expect(result.stderr).toContain("/dev/null/x");
  expect(await readdir(directory)).not.toContain("unused");
});
