// A durable state machine that saves its sessions, on a locked disk, and a backup of its replica.
import assert from "node:assert/strict";
import { statSync } from "node:fs";
import {
  backUpReplica,
  type DirectoryLock,
  type DurableBatch,
  type DurableStateMachine,
  exactlyOnce,
  lockDirectory,
  NodeClock,
  NodeRandom,
  openNodeDisk,
  openReplica,
  openSession,
  type StateMachine,
  TcpNetwork,
} from "quorate";
import { freePorts } from "quorate/testing";

const patiently = { timeoutMs: 600_000 };
const saved = { index: 0, count: 0, records: new Map<string, Uint8Array>() };

function commit(count: number, batch: DurableBatch): Uint8Array[] {
  const results = Array.from({ length: count }, () => Uint8Array.of(++saved.count));
  for (const { key, value } of batch.sessionChanges(results)) {
    if (value === undefined) saved.records.delete(key);
    else saved.records.set(key, value);
  }
  saved.index = batch.index;
  return results;
}

const database: DurableStateMachine<null, number> = {
  keepsCommands: false,
  apply: (entries, batch) => commit(entries.length, batch),
  query: () => saved.count,
  sessionRecords: () => saved.records.values(),
  snapshots: {
    kind: "durable",
    appliedIndex: async () => saved.index,
    async pin() {
      const bytes = Buffer.from(JSON.stringify([saved.count, ...saved.records]));
      return {
        async *chunks() {
          yield bytes;
        },
        async release() {},
      };
    },
    restore: async () => assert.fail("the database is never behind a snapshot"),
  },
};

// The compiler infers the parameters of both kinds of `apply`.
const inPlace = () =>
  exactlyOnce({
    apply: (entries, batch) => commit(entries.length, batch),
    query: (_: null) => saved.count,
    sessionRecords: () => saved.records.values(),
    snapshots: database.snapshots,
  });
const plain: Parameters<typeof exactlyOnce<null, number>>[0] = {
  apply: (entries) => entries.map(({ data }) => data),
  query: () => 0,
};
const wrapped: StateMachine<null, number>[] = [
  exactlyOnce<null, number>(plain),
  exactlyOnce({ apply: (entries) => entries.map(({ data }) => data), query: () => 0 }),
];
for (const machine of wrapped) assert.equal(await machine.query(null), 0);

const listen = `127.0.0.1:${(await freePorts(1))[0]}`;
for (const expected of [1, 2]) {
  const replica = await openReplica({
    id: 1,
    voters: [1],
    clusterId: "database",
    stateMachine: expected === 1 ? exactlyOnce(database) : inPlace(),
    disk: await openNodeDisk("replica"),
    lockDisk: (): Promise<DirectoryLock> => lockDirectory("replica"),
    network: new TcpNetwork({ id: 1, clusterId: "database", listen, peers: new Map() }),
    clock: new NodeClock(),
    random: new NodeRandom(),
    callTimeoutMs: patiently.timeoutMs,
  });
  const session = await openSession(replica);
  assert.deepEqual([...(await session.propose("add", patiently)).result], [expected]);
  const { index } = await backUpReplica(replica, `${expected}.snap`, patiently);
  assert.ok(index >= saved.index && statSync(`${expected}.snap`).size > 0);
  await replica.close();
}
