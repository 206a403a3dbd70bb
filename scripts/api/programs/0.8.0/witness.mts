// Two members and a witness, which is replaced by one on the program's own ports. Then a member is lost.
import assert from "node:assert/strict";
import {
  type FindingCode,
  NodeClock,
  NodeRandom,
  openNodeDisk,
  openReplica,
  replicated,
  startReplica,
  TcpNetwork,
} from "quorate";
import { freePorts } from "quorate/testing";

const patiently = { timeoutMs: 600_000 };
const names = replicated({
  initial: () => ({ all: [] as string[] }),
  commands: { add: ({ all }, name: string) => all.push(name) },
  queries: { all: ({ all }) => all },
});

const [first, second, third, fourth] = (await freePorts(4)).map((port) => `127.0.0.1:${port}`);
const cluster = { 1: first, 2: second, 3: third };
const group = { clusterId: "witnessed", tickMs: 20, onError() {} };
const [one, two, witness] = await Promise.all([
  startReplica({ ...group, cluster, id: 1, dataDir: "1", stateMachine: names }),
  startReplica({ ...group, cluster, id: 2, dataDir: "2", stateMachine: names }),
  startReplica({ ...group, cluster, id: 3, dataDir: "3", witness: true }),
]);
const isWitness: boolean | undefined = witness.status().isWitness;
assert.equal(isWitness, true);
assert.ok(!one.status().isWitness);
assert.equal(await names.on(one, patiently).add("ada"), 1);

const successor = await openReplica({
  id: 4,
  voters: [],
  join: true,
  witness: true,
  address: fourth,
  clusterId: group.clusterId,
  tickMs: group.tickMs,
  disk: await openNodeDisk("4"),
  network: new TcpNetwork({ id: 4, clusterId: group.clusterId, listen: fourth, peers: new Map() }),
  clock: new NodeClock(),
  random: new NodeRandom(),
});
const { members } = await one.members.replace(3, { id: 4, address: fourth }, patiently);
assert.deepEqual(
  members.map((member) => [member.id, member.isWitness]),
  [
    [1, undefined],
    [2, undefined],
    [4, true],
  ],
);
await witness.close();

await one.close();
assert.equal(await names.on(two, patiently).add("grace"), 2);
assert.deepEqual(await names.on(two, patiently).all(), ["ada", "grace"]);
await Promise.all([two.close(), successor.close()]);

export const codes: FindingCode[] = ["witness_log_grows", "thread_pool_full"];
