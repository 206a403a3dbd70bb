// Work that only the leader does, and commands that are bound to its term, through every way to propose.
import assert from "node:assert/strict";
import { once } from "node:events";
import {
  exactlyOnce,
  openSession,
  proposeOnce,
  type Replica,
  replicated,
  startReplica,
  whileLeader,
} from "quorate";
import { freePorts } from "quorate/testing";

const timeoutMs = 600_000;
const member = { id: 1, cluster: { 1: `127.0.0.1:${(await freePorts(1))[0]}` }, onError() {} };
const refusal = { code: "not_leader", outcome: "not-applied" };

interface Leadership {
  readonly signal: AbortSignal;
  readonly term: number;
  readonly stop: () => Promise<void>;
}

function leadershipOf(replica: Replica<never, unknown>): Promise<Leadership> {
  return new Promise((resolve) => {
    const stop: () => Promise<void> = whileLeader(replica, async ({ signal, term }) => {
      // The work may start before `whileLeader` has returned.
      await null;
      resolve({ signal, term, stop });
      await once(signal, "abort");
    });
  });
}

let count = 0;
const tickets = await startReplica({
  ...member,
  dataDir: "bytes",
  stateMachine: exactlyOnce({
    apply: (entries) => entries.map(() => Uint8Array.of(++count)),
    query: (_: null) => count,
  }),
});
const first = await leadershipOf(tickets);
assert.equal(first.term, tickets.status().term);
const session = await openSession(tickets);
const ways = [
  (ifTerm?: number) => tickets.propose("sell", { ifTerm, timeoutMs }),
  (ifTerm?: number) => session.propose("sell", { ifTerm, timeoutMs }),
  (ifTerm?: number) => proposeOnce(tickets, `order ${ifTerm}`, "sell", { ifTerm, timeoutMs }),
];
for (const propose of ways) {
  await propose(first.term);
  await assert.rejects(propose(first.term + 1), refusal);
  await propose(undefined);
}
assert.equal(count, 2 * ways.length);
assert.equal(first.signal.aborted, false);
await first.stop();
assert.equal(first.signal.aborted, true);
await tickets.close();

const counter = replicated({
  initial: () => ({ count: 0 }),
  commands: { add: (state, by: number) => (state.count += by) },
  queries: { count: (state) => state.count },
});
let earlierTerm: number | undefined;
for (const expected of [1, 2]) {
  const replica = await startReplica({ ...member, dataDir: "typed", stateMachine: counter });
  const { signal, term } = await leadershipOf(replica);
  if (earlierTerm !== undefined) {
    await assert.rejects(counter.on(replica, { ifTerm: earlierTerm, timeoutMs }).add(1), refusal);
  }
  assert.equal(await counter.on(replica, { ifTerm: term, signal, timeoutMs }).add(1), expected);
  await replica.close();
  assert.deepEqual([signal.aborted, replica.status().role], [true, "follower"]);
  earlierTerm = term;
}

// A fake needs only these two methods.
export const overFake = (fake: Pick<Replica<string, number>, "status" | "subscribe">) =>
  whileLeader(fake, () => {});
