import { mkdir, mkdtemp, readdir, rm, stat, writeFile } from "node:fs/promises";
import { createServer, request as requestOnward } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ErrorCode, RaftError } from "@quorate/core";
import { freePorts, freeRange, shellWord } from "@quorate/node";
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
import { until } from "../../node/test/until.ts";
import { confStateOf, MemoryReplica } from "../../server/test/memory-replica.ts";
import { run, startCommand } from "./command-process.ts";
import { runHere } from "./run-here.ts";

let replica: MemoryReplica;
let server: HttpServer;
let endpoints: string[];
let directory: string;
const processes = new ProcessGroup();

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "quorate-cli-"));
});

beforeEach(async () => {
  replica = new MemoryReplica();
  server = createHttpServer(replica);
  endpoints = ["--endpoints", `http://127.0.0.1:${await server.listen("127.0.0.1", 0)}`];
});

afterEach(async () => {
  await processes.close();
  await server.close();
});

afterAll(() => rm(directory, { recursive: true, force: true }));

/** Starts a node, and waits until it serves at `http`. */
async function serve(http: string, options: readonly string[]): Promise<Subprocess> {
  const usual = ["--tick-ms", "20", "--segment-bytes", "65536"];
  const node = startCommand(["serve", ...options, "--http", http, ...usual], {}, processes);
  const isReady = (): Promise<boolean> =>
    fetch(`http://${http}/readyz`).then(
      (response) => response.ok,
      () => false,
    );
  await until("the node is ready", isReady);
  return node;
}

test("member asks for what the command line says, and prints the members", async () => {
  for (const [commandLine, wish] of [
    ["add 4 b:1", { kind: "add", id: 4, address: "b:1", as: "voter" }],
    [
      "add 4 b:1 --learner --priority 2",
      { kind: "add", id: 4, address: "b:1", as: "learner", priority: 2 },
    ],
    ["remove 4", { kind: "remove", id: 4 }],
    ["promote 4", { kind: "promote", id: 4 }],
    ["demote 4", { kind: "demote", id: 4 }],
    ["replace 1 4 b:1", { kind: "replace", id: 1, by: { id: 4, address: "b:1" } }],
    [
      "set 1,4=b:1 --learners 5,6=[::1]:2",
      {
        kind: "set",
        voters: [1, { id: 4, address: "b:1" }],
        learners: [5, { id: 6, address: "[::1]:2" }],
      },
    ],
    ["update 1 --address b:1 --priority 3", { kind: "update", id: 1, address: "b:1", priority: 3 }],
  ] as const) {
    const words = ["member", ...commandLine.split(" "), "--if-index", "7"];
    const result = await runHere([...words, ...endpoints]);
    expect([commandLine, result.exit.status, result.stderr]).toEqual([commandLine, 0, ""]);
    expect(replica.wishes.pop()).toEqual(wish);
    expect(replica.lastChange?.ifIndex).toBe(7);
    expect(result.stdout).toMatch(/1 │ voter │ a:1 +│ +0 │/);
    expect(result.stdout).toContain("Tolerates 0 failures of voters. As of index 7.");
  }
  const list = await runHere(["member", "list", "--json", ...endpoints]);
  expect(JSON.parse(list.stdout)).toMatchObject({ index: 7, members: [{ id: 1, role: "voter" }] });
  expect(replica.wishes).toEqual([]);
});

test("member --dry-run prints steps, what each tolerates and warnings, and changes nothing", async () => {
  const joint = { ...confStateOf([1, 4, 5]), votersOutgoing: [1, 2, 3] };
  replica.plan = {
    steps: [
      {
        change: {
          transition: "auto",
          changes: [
            { kind: "add-voter", id: 4 },
            { kind: "remove", id: 2 },
          ],
          context: new Uint8Array(0),
        },
        catchUp: [4],
        joint,
        confState: confStateOf([1, 4, 5]),
        faultsToleratedJoint: 1,
        faultsTolerated: 1,
        warnings: [{ kind: "leader-leaves", message: "node 2, the leader, hands leadership over" }],
      },
    ],
    confState: confStateOf([1, 4, 5]),
  };
  const result = await runHere(["member", "set", "1,4,5", "--dry-run", ...endpoints]);
  expect([result.exit.status, result.stdout]).toEqual([
    0,
    [
      "1. voter 4, remove 2",
      "   once 4 has caught up",
      "   meanwhile: voters 1, 4, 5; outgoing voters 1, 2, 3; tolerates 1 failure",
      "   then: voters 1, 4, 5; tolerates 1 failure",
      "   warning: node 2, the leader, hands leadership over",
      "",
      "Nothing was changed. Add --if-index 7 to do exactly this, or nothing if the group has changed.",
      "",
    ].join("\n"),
  ]);
  expect(replica.callCount).toBe(0);
  replica.plan = { steps: [], confState: confStateOf([1]) };
  const nothing = await runHere(["member", "promote", "1", "--dry-run", ...endpoints]);
  expect(nothing.stdout).toBe("Nothing to do: voters 1.\n");
});

test("transfer says who leads", async () => {
  expect((await runHere(["transfer", "3", ...endpoints])).stdout).toBe("node 3 leads\n");
  expect((await runHere(["transfer", ...endpoints])).stdout).toBe("node 2 leads\n");
});

test("forget-leader says whom that one node forgot, or why it did not", async () => {
  const [, endpoint = ""] = endpoints;
  const forgot = await runHere(["forget-leader", ...endpoints]);
  expect([forgot.exit.status, forgot.stderr, forgot.stdout]).toEqual([
    ...[0, "", `${endpoint} forgot node 2\n`],
  ]);
  const env = { QUORATE_ENDPOINTS: endpoint };
  expect((await run(["forget-leader"], { env })).stdout).toBe(forgot.stdout);

  replica.followed = 0;
  const nobody = await runHere(["forget-leader", ...endpoints]);
  expect([nobody.exit.status, nobody.stdout, nobody.stderr]).toEqual([
    ...[1, "", "quorate: not_found: this node knows no leader\n"],
  ]);
  for (const code of ["is_leader", "lease_promised"] as const) {
    replica.failure = new RaftError(code, "why");
    const refused = await runHere(["forget-leader", ...endpoints]);
    expect([refused.exit.status, refused.stdout, refused.stderr]).toEqual([
      ...[1, "", `quorate: ${code}: why\n`],
    ]);
  }
  const dead = `http://127.0.0.1:${await freeRange(1)}`;
  const missing = await runHere(["forget-leader", "--endpoints", dead]);
  expect([missing.exit.status, missing.stdout]).toEqual([3, ""]);
});

test.each<[ErrorCode, number]>([
  ["change_pending", 1],
  ["configuration_changed", 1],
  ["catch_up_failed", 1],
  ["transfer_failed", 1],
  ["invalid_change", 2],
  ["invalid_argument", 2],
  ["leadership_lost", 4],
])("a change that ends with %s ends with status %i", async (code, status) => {
  replica.failure = new RaftError(code, "why");
  const result = await runHere(["member", "remove", "4", ...endpoints]);
  expect([result.exit.status, result.stdout]).toEqual([status, ""]);
  expect(result.stderr).toContain(`quorate: ${code}: why\n`);
});

test("who waits for nodes that do not answer is told for what, and for how long", async () => {
  const port = await freeRange(1);
  const dead = ["--endpoints", `http://127.0.0.1:${port}`, "--timeout-ms", "60000"];
  // Time is up as soon as the command has said that it waits.
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  for (const command of [
    ["member", "list"],
    ["snapshot", "save"],
    ["put", "a", "1"],
  ]) {
    const { exit, stderr } = await runHere([...command, ...dead], () =>
      vi.advanceTimersByTime(60_000),
    );
    expect([command, exit.status]).toEqual([command, 3]);
    const [told, ended, ...rest] = stderr.trimEnd().split("\n");
    expect(told).toMatch(/^quorate: http:\S+ .*ECONNREFUSED.*; trying again for up to 60 s$/);
    expect(ended).toMatch(/^quorate: unavailable: /);
    expect(rest).toEqual([
      `To see why, run: quorate status --endpoints ${shellWord(dead[1] ?? "")}`,
    ]);
  }
});

test("snapshot inspect and restore say what is wrong with a file", async () => {
  const text = join(directory, "text");
  await writeFile(text, "no snapshot");
  const empty = join(directory, "empty");
  await mkdir(empty, { recursive: true });
  for (const [path, status, message] of [
    [text, 1, /^quorate: \S*text, byte 0: .*; use another copy of this snapshot/],
    [join(directory, "missing"), 1, /^quorate: .*ENOENT/],
    [empty, 1, /^quorate: there is no snapshot in/],
  ] as const) {
    const inspected = await runHere(["snapshot", "inspect", path]);
    expect([path, inspected.exit.status, inspected.stdout]).toEqual([path, status, ""]);
    expect(inspected.stderr).toMatch(message);
    const options = ["--id", "1", "--cluster", "1=127.0.0.1:1", "--data-dir", join(empty, "new")];
    const restored = await runHere(["snapshot", "restore", path, ...options]);
    expect([path, restored.exit.status]).toEqual([path, status]);
    expect(restored.stderr).toMatch(message);
  }
  expect(await readdir(empty)).toEqual([]);
});

longTest(
  "a snapshot is saved, inspected, and restored to a group of its own that goes on from it",
  async () => {
    const [firstPeer, firstPort, peer, port] = await freePorts(4);
    const http = `127.0.0.1:${firstPort}`;
    const client = ["--endpoints", `http://${http}`];
    const first = ["--id", "1", "--cluster", `1=127.0.0.1:${firstPeer}`];
    const node = await serve(http, [...first, "--data-dir", join(directory, "saved")]);
    await runHere(["put", "kept", "yes", ...client]);
    const file = join(directory, "backup.snap");
    const saved = await runHere(["snapshot", "save", file, ...client]);
    expect([saved.exit.status, saved.stderr]).toEqual([0, ""]);
    const index = Number(/: index (\d+), 1 keys, verified/.exec(saved.stdout)?.[1]);
    expect(index).toBeGreaterThan(1);
    expect((await stat(file)).mode & 0o777).toBe(process.platform === "win32" ? 0o666 : 0o600);
    const twice = await runHere(["snapshot", "save", file, ...client]);
    expect([twice.exit.status, twice.stdout]).toEqual([2, ""]);
    expect(twice.stderr).toContain(`${file} already exists`);
    await runHere(["put", "kept", "later", ...client]);

    const inspected = await runHere(["snapshot", "inspect", file, "--json"]);
    expect(JSON.parse(inspected.stdout)).toMatchObject({
      clusterId: "default",
      index,
      keyCount: 1,
      confState: confStateOf([1]),
    });
    // The newest in the directory of a node that runs is the same one.
    const running = await runHere(["snapshot", "inspect", join(directory, "saved")]);
    expect(running.stdout).toContain(`index    ${index}, of term 1`);
    expect(running.stdout).toMatch(/\norigin {3}[0-9a-f]{32}, begun by 1\n/);

    const data = join(directory, "restored");
    const cluster = ["--id", "7", "--cluster", `7=127.0.0.1:${peer}`, "--data-dir", data];
    const restored = await runHere(["snapshot", "restore", file, ...cluster]);
    expect([restored.exit.status, restored.stderr]).toEqual([0, ""]);
    const again = await runHere(["snapshot", "restore", file, ...cluster]);
    expect([again.exit.status, again.stderr]).toMatchObject([2, /is not empty/]);
    const clusterId = /--cluster-id (\S+)/.exec(restored.stdout)?.[1] ?? "";
    const newHttp = `127.0.0.1:${port}`;
    await serve(newHttp, [...cluster, "--cluster-id", clusterId]);
    const read = await runHere(["get", "kept", "--endpoints", `http://${newHttp}`]);
    expect(read.stdout).toBe("yes");
    node.signal("SIGTERM");
    await node.exited;
    expect((await run(["serve", ...cluster, "--http", newHttp])).exit.status).toBe(2);
  },
);

longTest("a snapshot saved through a balancer has all that was written before", async () => {
  const nodes: string[] = [];
  for (const id of [1, 2]) {
    // Two nodes that answer for each other, as far as this command can tell.
    const [peer, port] = await freePorts(2);
    const http = `127.0.0.1:${port}`;
    const own = ["--id", String(id), "--cluster", `${id}=127.0.0.1:${peer}`];
    await serve(http, [...own, "--data-dir", join(directory, `balanced${id}`)]);
    const client = ["--endpoints", `http://${http}`];
    await runHere(["put", "old", "x", ...client]);
    await runHere(["snapshot", "save", ...client]);
    await runHere(["put", "new", "x", ...client]);
    nodes.push(http);
  }
  let count = 0;
  let isOld = false;
  const balancer = createServer((request, response) => {
    const { method, url } = request;
    const [host, port] = (nodes[count++ % 2] ?? "").split(":");
    // Earlier versions do not look at what a client accepts.
    const headers = isOld ? { ...request.headers, accept: "*/*" } : request.headers;
    const onward = requestOnward({ host, port, method, path: url, headers }, (answer) => {
      response.writeHead(answer.statusCode ?? 0, answer.headers);
      answer.pipe(response);
    });
    request.pipe(onward);
  });
  await new Promise<void>((done) => {
    balancer.listen(0, "127.0.0.1", done);
  });
  const { port } = balancer.address() as AddressInfo;
  const client = ["--endpoints", `http://127.0.0.1:${port}`];
  try {
    const saved = await runHere(["snapshot", "save", join(directory, "balanced"), ...client]);
    expect([saved.exit.status, saved.stderr]).toEqual([0, ""]);
    expect(saved.stdout).toContain("2 keys, verified");
    isOld = true;
    for (const http of nodes) await runHere(["put", "newer", "x", "--endpoints", `http://${http}`]);
    const refused = await runHere(["snapshot", "save", join(directory, "refused"), ...client]);
    expect(refused.exit.status).not.toBe(0);
    expect(refused.stderr).toContain("give that of a single one");
    expect(await readdir(directory)).not.toContain("refused");
  } finally {
    balancer.close();
    balancer.closeAllConnections();
  }
});

test.each([
  [["member"], "Usage: quorate member"],
  [["member", "frobnicate"], "unknown command"],
  [["member", "add", "4"], "missing required argument"],
  [["member", "add", "four", "127.0.0.1:1"], "must be an integer of at least 1"],
  [["member", "add", "4", "127.0.0.1"], "is not an address"],
  [["member", "add", "4", "127.0.0.1:0"], "must have a port of at least 1"],
  [["member", "add", "4", "127.0.0.1:1", "--priority", "x"], "must be an integer from 0 to 1000"],
  [["member", "remove"], "missing required argument"],
  [["member", "remove", "0"], "must be an integer of at least 1"],
  [["member", "promote", "1", "2"], "too many arguments"],
  [["member", "demote", "1", "--if-index", "x"], "must be an integer from 0"],
  [["member", "replace", "1", "2"], "missing required argument"],
  [["member", "set", "1,,2"], "must be an integer of at least 1"],
  [["member", "set", "1,2="], "is not an address"],
  [["member", "set", "1,2,2=127.0.0.1:1"], "node 2 is named twice"],
  [["member", "set", "1", "--learners", "3,3"], "node 3 is named twice"],
  [["member", "set", "1,2", "--learners", "3,2"], "node 2 cannot be both a voter and a learner"],
  [["member", "update", "1"], "give --address, --priority or both"],
  [["member", "list", "--timeout-ms", "3600001"], "must be an integer from 1 to 3600000"],
  [["transfer", "x"], "must be an integer of at least 1"],
  [["forget-leader"], "required option '--endpoints <url>' not specified"],
  [["forget-leader", "--endpoints", "http://a:1,http://b:1"], "must be one URL, not 2"],
  [["forget-leader", "--endpoints", "a:1"], "must be http://host:port"],
  [["forget-leader", "1", "--endpoints", "http://a:1"], "too many arguments"],
  [["snapshot"], "Usage: quorate snapshot"],
  [["snapshot", "inspect"], "missing required argument"],
  [["snapshot", "restore", "s", "--id", "1"], "required option"],
  [
    ["snapshot", "restore", "s", "--id", "1", "--cluster", "1=127.0.0.1", "--data-dir", "d"],
    "is not an address",
  ],
])("status 2 and a message follow the command line %j", async (commandLine, message) => {
  const result = await runHere(commandLine);
  expect(result.exit.status).toBe(2);
  expect(result.stderr).toContain(message);
  expect(result.stdout).toBe("");
});
