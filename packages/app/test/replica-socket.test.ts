// The socket through which the command operates a replica with a state machine of the program's own.
import { once } from "node:events";
import { appendFile, mkdir, readdir, writeFile } from "node:fs/promises";
import { type IncomingMessage, request } from "node:http";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { methods } from "@quorate/client/internal";
import { connectInDirectory, restoreSnapshot } from "@quorate/node";
import { expect, test } from "vitest";
import { needs } from "../../../scripts/suite/needs.ts";
import { temporaryDirectory } from "../../node/test/processes.ts";
import { freeAddresses } from "../../node/test/tcp-nodes.ts";
import { until } from "../../node/test/until.ts";
import { addOwn, type OwnReplica, patiently, startOwn } from "./own-replicas.ts";

/** Sends one request as a command of any version might, and resolves with the head of the answer. */
async function send(
  { dataDir }: OwnReplica,
  method: string,
  path: string,
): Promise<IncomingMessage> {
  const { socket } = await connectInDirectory(dataDir);
  const headers = { "content-type": "application/json" };
  const sent = request({ createConnection: () => socket, method, path, headers });
  sent.end(["PUT", "POST"].includes(method) ? "{}" : undefined);
  const [answer] = (await once(sent, "response")) as [IncomingMessage];
  return answer;
}

async function save({ client, endpoint }: OwnReplica): Promise<string> {
  const path = join(await temporaryDirectory(), "notes.snap");
  await client.saveSnapshot(endpoint, (chunk) => appendFile(path, chunk));
  return path;
}

async function* endless(): AsyncGenerator<Uint8Array> {
  for (;;) yield new Uint8Array(65_536);
}

test("an operator looks at a group, grows it, moves its leadership and shrinks it", async () => {
  const first = await startOwn();
  await first.replica.propose("a", patiently);
  const second = await addOwn(first, 2);
  expect(await second.client.status(second.endpoint)).toMatchObject({ id: 2, pid: process.pid });
  expect(await first.client.transferLeadership(2)).toBe(2);
  const { confState } = await second.client.changeMembers({ kind: "remove", id: 1 });
  expect(confState.voters).toEqual([2]);
  expect(await second.client.copyFlightRecord(second.endpoint, async () => {})).toBeGreaterThan(0);
  await save(second);
  for (const { machine } of [first, second]) {
    expect(machine).toMatchObject({ notes: ["a"], queryCount: 0 });
  }
});

const paths: Record<keyof typeof methods, string | undefined> = {
  key: "/v1/kv/a",
  keys: "/v1/kv",
  transaction: "/v1/transaction",
  increment: "/v1/increment",
  expire: "/v1/expire",
  watch: "/v1/watch",
  leases: "/v1/leases",
  lease: "/v1/leases/1",
  renewal: "/v1/leases/1/renewal",
  history: "/v1/history",
  list: "/v1/coordination/jobs",
  "job-action": "/v1/coordination/jobs/run",
  login: "/v1/login",
  sessions: "/v1/sessions",
  session: "/v1/sessions/1",
  metrics: "/metrics",
  page: "/",
  group: "/v1/group",
  // These are served.
  status: undefined,
  health: undefined,
  readiness: undefined,
  members: undefined,
  leader: undefined,
  snapshot: undefined,
  "flight-record": undefined,
};

test("no request reaches the log or the state machine, and those of a store are refused", async () => {
  const own = await startOwn();
  const { index } = await own.replica.propose("a", patiently);
  const lines = Object.entries(paths).flatMap(([kind, path]) =>
    path ? methods[kind as keyof typeof methods].map((method) => [method, path] as const) : [],
  );
  for (const [method, path] of [...lines, ["POST", "/v1/batch"] as const]) {
    const { statusCode } = (await send(own, method, path)).destroy();
    expect({ method, path, statusCode }).toEqual({ method, path, statusCode: 501 });
  }
  for (const consistency of ["linearizable", "local"]) {
    const answer = await send(own, "GET", `/readyz?consistency=${consistency}`);
    expect(await json(answer)).toEqual({ status: "ready", leader: 1 });
  }
  expect(await own.client.takeSnapshot(own.endpoint)).toMatchObject({ index });
  await expect(own.client.put("a", "b")).rejects.toMatchObject({
    code: "not_implemented",
    outcome: "not-applied",
    message: expect.stringContaining("has no keys") as unknown,
  });
  expect(own.replica.status().last.index).toBe(index);
  expect(own.machine).toMatchObject({ notes: ["a"], queryCount: 0 });
});

test("a follower's snapshot has the whole state of a database, and founds a new group", async () => {
  const first = await startOwn();
  const second = await addOwn(first, 2);
  const large = "x".repeat(3 * 2 ** 20);
  await first.replica.propose(large, patiently);
  await first.replica.propose("last", patiently);
  const snapshot = await save(second);
  expect(second.machine).toMatchObject({ pinCount: 0, queryCount: 0 });

  const [address = ""] = await freeAddresses(1);
  const place = {
    id: 1,
    cluster: { 1: address },
    dataDir: join(await temporaryDirectory(), "new"),
  };
  const { clusterId } = await restoreSnapshot({ ...place, snapshot });
  const { replica } = await startOwn({ ...place, clusterId });
  const { answer } = await replica.read(null, patiently);
  expect(answer.map(({ length }) => length)).toEqual([large.length, 4]);
});

test("a copy that fails half-way does not end as if it were whole, and the program hears why", async () => {
  const own = await startOwn();
  await own.replica.propose("a", patiently);
  own.machine.rest = async function* () {
    yield new Uint8Array(3 * 2 ** 20);
    throw new Error("the database is locked");
  };
  await expect(save(own)).rejects.toMatchObject({ code: "unavailable" });
  await until("the program is warned", () => own.warnings.length > 0);
  expect(String(own.warnings[0]?.cause)).toContain("the database is locked");
  expect(own.machine.pinCount).toBe(0);
  await own.replica.propose("b", patiently);
});

test("a client that does not read holds up no write, and the state is released when it leaves", async () => {
  const own = await startOwn();
  await own.replica.propose("a", patiently);
  const { rest } = own.machine;
  own.machine.rest = endless;
  const answer = await send(own, "GET", "/v1/snapshot");
  await own.replica.propose("b", patiently);
  await expect(save(own)).rejects.toMatchObject({ code: "busy" });
  answer.destroy();
  await until("the state is released", () => own.machine.pinCount === 0);
  own.machine.rest = rest;
  await until("another copy succeeds", () => save(own).then(Boolean, () => false));
  expect(own.warnings).toEqual([]);
});

test("a replica closes although a client of a copy does not read", async () => {
  const own = await startOwn();
  await own.replica.propose("a", patiently);
  own.machine.rest = endless;
  const answer = (await send(own, "GET", "/v1/snapshot")).on("error", () => {});
  await own.replica.close();
  answer.destroy();
  await until("the state is released", () => own.machine.pinCount === 0);
});

test("a state machine without snapshots is not saved", async () => {
  const stateMachine = {
    apply: (entries: unknown[]) => entries.map(() => new Uint8Array(0)),
    query() {},
  };
  const own = await startOwn({ stateMachine });
  await own.replica.propose("a", patiently);
  await expect(save(own)).rejects.toThrow("the state machine does not support snapshots");
});

test("a witness is operated too, and names a member that has the state", async () => {
  const first = await startOwn();
  await addOwn(first, 2);
  const witness = await addOwn(first, 3, { witness: true });
  expect((await witness.client.members()).members).toHaveLength(3);
  expect(await witness.client.transferLeadership(2)).toBe(2);
  await expect(save(witness)).rejects.toThrow(/node 3 is a witness.*data directory of node [12]$/);
});

test("the socket is gone with its replica", async () => {
  const own = await startOwn();
  await own.client.status(own.endpoint);
  await own.replica.close();
  expect(await readdir(join(own.dataDir, ".sockets"))).toEqual([]);
});

test("a program can turn the socket off", async () => {
  const { dataDir } = await startOwn({ adminSocket: false });
  expect(await readdir(dataDir)).not.toContain(".sockets");
  await expect(startOwn({ adminSocket: "no" })).rejects.toMatchObject({ code: "invalid_options" });
});

test("a replica that cannot make the socket starts without it, and says so", async () => {
  needs("POSIX files");
  const dataDir = join(await temporaryDirectory(), "data");
  await mkdir(dataDir);
  await writeFile(join(dataDir, ".sockets"), "");
  const { replica, warnings } = await startOwn({ dataDir });
  await replica.propose("a", patiently);
  expect(warnings.join()).toContain("commands cannot reach this process");
});
