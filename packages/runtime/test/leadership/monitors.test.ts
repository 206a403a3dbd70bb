import { expect, test, vi } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import type { Cluster } from "../cluster.ts";
import {
  electionTimeoutTicks,
  endsOf,
  firstOther,
  isDeposed,
  ledWithLatency,
  tickMs,
} from "../led.ts";

const timeoutMs = electionTimeoutTicks * tickMs;

longTest(
  "a leader whose disk is stuck hands over, and keeps still until the disk goes on",
  async () => {
    const { group, old, term } = await ledWithLatency();
    old.disk.holdsSyncs = true;
    group.propose(old, "a");
    await group.run(4 * timeoutMs - tickMs);
    expect([old.raft.role, old.raft.term]).toEqual(["leader", term]);
    await group.until(() => isDeposed(group, old));
    expect(group.leader.raft.term).toBe(term + 1);
    expect(group.leader.journal.commands).toEqual(["a"]);
    await group.until(() => endsOf(old).length > 0);
    expect(endsOf(old)).toEqual(["disk-stuck"]);
    expect(old.components.leadership.own.isFrozen).toBe(true);
    // No election disturbs the others, however long it hears of no leader.
    group.links.silence(old.id);
    await group.run(10 * timeoutMs);
    expect(old.raft.role).toBe("follower");
    expect(old.raft.term).toBe(term + 1);
    group.links.loses = undefined;
    old.disk.release();
    await group.until(() => old.journal.commands.length === 1);
    expect(old.components.leadership.own.isFrozen).toBe(false);
  },
);

test("a leader whose disk is stuck leads no more, even if nobody can take over", async () => {
  const { group, old, term } = await ledWithLatency();
  old.disk.holdsSyncs = true;
  group.propose(old, "a");
  group.links.loses = ({ kind }) => kind === "timeout-now";
  await group.run(4 * timeoutMs + 2 * tickMs);
  expect(old.raft.role).toBe("leader");
  await group.run(timeoutMs);
  expect(endsOf(old)).toEqual(["disk-stuck"]);
  await group.until(() => group.nodes.every(({ raft }) => raft.term > term && raft.leader > 0));
  expect(group.leader).not.toBe(old);
});

longTest(
  "a leader whose disk is stuck like those of others leads on, and serves reads",
  async () => {
    const { group, old, term } = await ledWithLatency();
    for (const node of group.nodes) node.disk.holdsSyncs = true;
    group.propose(old, "a");
    await group.run(10 * timeoutMs);
    expect([old.raft.role, old.raft.term]).toEqual(["leader", term]);
    const read = group.ask(old);
    await group.until(() => read.isSettled);
    expect(read.value.answer).toEqual([]);
    // One other that goes on is no majority, two are.
    const [first, second] = group.others(old);
    first?.disk.release();
    await group.run(5 * timeoutMs);
    expect([old.raft.role, old.raft.term]).toEqual(["leader", term]);
    second?.disk.release();
    await group.until(() => isDeposed(group, old) && endsOf(old).length > 0);
    expect(endsOf(old)).toEqual(["disk-stuck"]);
    for (const node of group.nodes) node.disk.release();
    await group.until(() => group.nodes.every(({ journal }) => journal.commands.length === 1));
  },
);

test("a leader whose disk is stuck leads on if it is connected to nobody", async () => {
  const { group, old, term } = await ledWithLatency();
  // Messages still arrive, or the leader would step down for lack of a majority.
  vi.spyOn(old.components.network.contacts, "isConnected").mockReturnValue(false);
  old.disk.holdsSyncs = true;
  group.propose(old, "a");
  await group.run(6 * timeoutMs);
  expect([old.raft.role, old.raft.term]).toEqual(["leader", term]);
});

test("a leader that is alone leads on, whatever its disk does", async () => {
  const { group, old, term } = await ledWithLatency(1);
  old.disk.holdsSyncs = true;
  group.propose(old, "a");
  await group.run(10 * timeoutMs);
  expect([old.raft.role, old.raft.term]).toEqual(["leader", term]);
  old.disk.release();
  await group.until(() => old.journal.commands.length === 1);
});

/** Stops all processes of a host for a while: nobody can tell. */
async function pauseAll(group: Cluster, ms: number): Promise<void> {
  for (const node of group.nodes) node.clock.block(ms);
  await group.run(ms);
}

test("a pause is not taken for a stuck disk", async () => {
  const { group, old } = await ledWithLatency();
  old.disk.holdsSyncs = true;
  group.propose(old, "a");
  await group.run(timeoutMs);
  await pauseAll(group, 10 * timeoutMs);
  await group.run(timeoutMs);
  expect(endsOf(old)).toEqual([]);
  old.disk.release();
  await group.until(() => old.journal.commands.length === 1);
});

longTest("a leader leads on if all event loops lag", async () => {
  const { group, old, term } = await ledWithLatency();
  for (let pause = 0; pause < 6; pause++) {
    await pauseAll(group, timeoutMs + tickMs);
    await group.run(timeoutMs);
  }
  expect([old.raft.role, old.raft.term]).toEqual(["leader", term]);
});

test("a leader whose event loop lags again and again hands over", async () => {
  const { group, old } = await ledWithLatency();
  // The followers must not replace the leader before it hands over.
  group.links.loses = ({ kind }) => kind === "pre-vote";
  for (let pause = 0; pause < 2; pause++) {
    old.clock.block(timeoutMs + tickMs);
    await group.run(2 * timeoutMs + tickMs);
  }
  expect(group.leader).toBe(old);
  old.clock.block(timeoutMs + tickMs);
  await group.until(() => isDeposed(group, old));
  await group.until(() => endsOf(old).length > 0);
  expect(endsOf(old)).toEqual(["event-loop-lag"]);
});

test("a leader is replaced by a member of higher priority, after a while", async () => {
  const { group, old } = await ledWithLatency();
  const [low, high] = group.others(old);
  if (low === undefined || high === undefined) throw new Error("there are two others");
  for (const [at, { id }] of [old, low, high].entries()) {
    await group.done(old.replica.members.update({ id, priority: at + 1 }));
  }
  await group.run(9 * timeoutMs);
  expect(group.leader).toBe(old);
  await group.run(2 * timeoutMs);
  expect(group.leader).toBe(high);
  expect(endsOf(old)).toEqual(["transferred"]);
  await group.run(50 * timeoutMs);
  expect(group.leader).toBe(high);
  expect(high.raft.term).toBe(old.raft.term);
});

longTest("a member of higher priority that cannot take over changes nothing", async () => {
  const { group, old, term } = await ledWithLatency();
  const high = firstOther(group, old);
  await group.done(old.replica.members.update({ id: high.id, priority: 3 }));
  group.links.loses = ({ from, to }) => from === high.id || to === high.id;
  await group.run(20 * timeoutMs);
  expect([group.leader.id, group.leader.raft.term]).toEqual([old.id, term]);
  // It is asked rarely, and the less often the less comes of it.
  let attemptCount = 0;
  group.links.loses = (message) => {
    if (message.kind !== "timeout-now") return false;
    attemptCount++;
    return true;
  };
  const attempts: number[] = [];
  for (let span = 0; span < 150; span++) {
    attemptCount = 0;
    await group.run(timeoutMs);
    if (attemptCount > 0 && old.raft.role === "leader") attempts.push(span);
  }
  const gaps = attempts.slice(1).map((span, position) => span - (attempts[position] ?? 0));
  expect(attempts.length).toBeGreaterThan(3);
  // Each attempt takes an election timeout, and the wait after it doubles from 2 s.
  expect(gaps.filter((gap) => gap > 1).slice(-3)).toEqual(
    [16, 32, 64].map((gap) => expect.closeTo(gap, -0.5)),
  );
  expect([group.leader.id, group.leader.raft.term]).toEqual([old.id, term]);
});

test("Leadership tells a full disk from other reasons", async () => {
  const { group, old, term } = await ledWithLatency();
  const next = firstOther(group, old);
  old.memory.intercept = ({ kind }) => (kind === "write" ? "full" : undefined);
  group.propose(old, "a");
  await group.until(() => endsOf(old).length > 0);
  expect(old.raft.term).toBeGreaterThan(term);
  expect(endsOf(old)).toEqual(["disk-full"]);
  expect(endsOf(next)).toEqual([]);
});
