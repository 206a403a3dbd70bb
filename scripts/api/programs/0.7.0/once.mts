// Requests with idempotency keys, at a state machine over bytes and at typed state, across a restart.
import assert from "node:assert/strict";
import {
  type AppliedOnce,
  exactlyOnce,
  proposeOnce,
  replicated,
  startReplica,
  type StateMachine,
} from "quorate";
import { freePorts } from "quorate/testing";

const patiently = { timeoutMs: 600_000 };
const member = { id: 1, cluster: { 1: `127.0.0.1:${(await freePorts(1))[0]}` }, onError() {} };

function newTickets(): StateMachine<null, number> {
  let sold = 0;
  return { apply: (entries) => entries.map(() => Uint8Array.of(++sold)), query: () => sold };
}

for (const [run, stateMachine] of [newTickets(), newTickets()].map(exactlyOnce).entries()) {
  const options = { ...member, dataDir: "bytes", handOverWhenSlow: false };
  const replica = await startReplica({ ...options, stateMachine });
  const sold: AppliedOnce = await proposeOnce(replica, "order", "alice", patiently);
  assert.deepEqual([[...sold.result], sold.isReplay], [[1], run === 1]);
  const again = await proposeOnce(replica, Buffer.from("order"), Buffer.from("alice"), patiently);
  assert.deepEqual([[...again.result], again.isReplay], [[1], true]);
  await assert.rejects(proposeOnce(replica, "order", "bob", patiently), {
    code: "idempotency_conflict",
  });
  assert.equal((await replica.read(null, patiently)).answer, 1);
  await replica.close();
}

const counter = replicated({
  initial: () => ({ count: 0 }),
  commands: { add: (state, by: number) => (state.count += by) },
  queries: { count: ({ count }) => count },
});
for (const withoutKey of [3, 4]) {
  const replica = await startReplica({ ...member, dataDir: "typed", stateMachine: counter });
  for (const idempotencyKey of ["order", Buffer.from("order")]) {
    assert.equal(await counter.on(replica, { ...patiently, idempotencyKey }).add(2), 2);
  }
  const calls = counter.on(replica, { ...patiently, idempotencyKey: undefined });
  assert.equal(await calls.add(1), withoutKey);
  await replica.close();
}
