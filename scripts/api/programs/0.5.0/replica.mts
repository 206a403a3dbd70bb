// Typed state on `openReplica`, and an instance that says who decides after the loss of its majority.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import {
  type FormingStatus,
  NodeClock,
  NodeRandom,
  openNodeDisk,
  openReplica,
  openStore,
  replicated,
  TcpNetwork,
} from "quorate";
import { freePorts } from "quorate/testing";

const [one, two] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
const counter = replicated({
  initial: () => ({ count: 0 }),
  commands: { add: (state, by: number) => (state.count += by) },
  queries: { count: ({ count }) => count },
});
for (const expected of [2, 4]) {
  const replica = await openReplica({
    id: 1,
    voters: [1],
    clusterId: "counter",
    stateMachine: counter,
    disk: await openNodeDisk("replica"),
    network: new TcpNetwork({ id: 1, clusterId: "counter", listen: one, peers: new Map() }),
    clock: new NodeClock(),
    random: new NodeRandom(),
  });
  assert.equal(await counter.on(replica, { timeoutMs: 600_000 }).add(2), expected);
  await replica.close();
}

const store = await openStore({
  discover: [two],
  listen: two,
  secret: randomBytes(32).toString("base64url"),
  dataDir: "instance",
  expect: 1,
  leaveWaitMs: 5000,
  leavesAtSignal: false,
  onError() {},
});
await store.put("greeting", "hello", { timeoutMs: 600_000 });
const arbiter: FormingStatus["arbiter"] = store.replica.status().forming?.arbiter;
assert.ok(arbiter?.kind === "none");
assert.ok(arbiter.reason);
await store.close();
