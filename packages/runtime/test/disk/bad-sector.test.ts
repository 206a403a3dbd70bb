// One place of a member's disk cannot be read, although all else works.
import { RaftError } from "@quorate/core";
import { explain } from "@quorate/runtime";
import type { MemoryDisk } from "@quorate/wal/testing";
import { expect, test } from "vitest";
import { Cluster, type ClusterOptions, type Member } from "../cluster.ts";
import { DurableLedger } from "../ledger.ts";
import { lines, startMember, witnessed } from "../witnessed.ts";

const small = { logTailBytes: 1000, segmentBytes: 2048 } as const;
const texts = Array.from({ length: 40 }, (_, number) => `${number}`.padEnd(100, "."));

/** Lets all later reads of the file at `place` among those with `extension` fail. Returns the remedy. */
async function spoil(memory: MemoryDisk, extension: string, place: number): Promise<() => void> {
  const names = (await memory.list()).filter((name) => name.endsWith(extension)).toSorted();
  const bad = names.at(place) ?? expect.unreachable("the file exists");
  const open = memory.open.bind(memory);
  const read = () => Promise.reject(new RaftError("storage_failed", "input/output error"));
  memory.open = async (name) => Object.assign(await open(name), name === bad ? { read } : {});
  return () => Reflect.deleteProperty(memory, "open");
}

/** A group in which node 2 is down, and has missed `texts`. With two members, it is a learner. */
async function withMemberBehind(size: 2 | 3, optionsOf: () => ClusterOptions = () => ({})) {
  const cluster = new Cluster(size, small);
  for (const id of cluster.voters) {
    await cluster.start(id, undefined, { leadsFirst: id === 1, ...optionsOf() });
  }
  await cluster.untilLed();
  await cluster.run(1500);
  const leader = cluster.node(1);
  if (size === 2) await cluster.done(leader.replica.members.demote(2));
  const memory = await cluster.crash(2);
  for (const text of texts) await cluster.write(leader, text);
  return { cluster, leader, bringBack: () => cluster.start(2, memory, optionsOf()) };
}

const withSnapshots = (): ClusterOptions => ({ stateMachine: lines() });

function findingsOf({ replica }: Member): string[] {
  return explain(replica.status()).map(({ code, subject = "" }) => `${code} ${subject}`.trim());
}

function countersOf({ replica }: Member) {
  return replica.status().counters.snapshots;
}

async function expectCaughtUp(cluster: Cluster, member: Member): Promise<void> {
  expect(await cluster.read(member, { timeoutMs: 15_000 })).toEqual(texts);
}

test("a leader borrows the entries that it cannot read, keeps leading, and reports its disk", async () => {
  const { cluster, leader, bringBack } = await withMemberBehind(3);
  const { term } = leader.raft;
  await spoil(leader.memory, ".wal", 4);
  await expectCaughtUp(cluster, await bringBack());
  await cluster.run(5000);
  expect([leader.raft.term, ...findingsOf(leader)]).toEqual([term, "task_failing read-log"]);
  await cluster.run(60_000);
  expect(findingsOf(leader)).toEqual([]);
  await cluster.close();
});

test("a leader sends a snapshot in the place of entries that no other member has", async () => {
  const { cluster, leader, bringBack } = await withMemberBehind(2, withSnapshots);
  await spoil(leader.memory, ".wal", 4);
  const behind = await bringBack();
  await expectCaughtUp(cluster, behind);
  expect([countersOf(leader).taken, countersOf(behind).restored]).toEqual([1, 1]);
  await cluster.close();
});

test("a durable state machine's snapshot replaces entries that an evicted empty entry follows", async () => {
  const optionsOf = () => ({ stateMachine: new DurableLedger(), logTailBytes: 1 });
  const { cluster, bringBack } = await withMemberBehind(2, optionsOf);
  const leader = await cluster.start(1, await cluster.crash(1), optionsOf());
  await cluster.until(() => leader.raft.evictedIndex > texts.length + 2);
  await cluster.run(3000);
  expect(leader.raft.evictedIndex).toBe(leader.raft.lastIndex);
  await spoil(leader.memory, ".wal", 4);
  const behind = await bringBack();
  await cluster.within(15_000, () => countersOf(behind).restored === 1);
  await cluster.close();
});

test("after a change of members, a durable state machine takes that snapshot without a further command", async () => {
  const cluster = new Cluster(1, small);
  const leader = await cluster.start(1, undefined, { stateMachine: new DurableLedger() });
  await cluster.untilLed();
  for (const text of texts) await cluster.write(leader, text);
  await spoil(leader.memory, ".wal", 4);
  const options = { voters: [], join: true, stateMachine: new DurableLedger() };
  const joiner = await cluster.start(2, undefined, options);
  const added = leader.replica.members.add({ id: 2, address: "" }, { timeoutMs: 60_000 });
  await cluster.done(added);
  expect(countersOf(joiner).restored).toBe(1);
  await cluster.close();
});

test("a leader borrows entries over a link on which each answer takes five seconds", async () => {
  const { cluster, leader, bringBack } = await withMemberBehind(3);
  let freeAt = 0;
  let answerCount = 0;
  cluster.hub.meddle(({ from, to, frame }) => {
    if (from !== 3 || frame.type !== "call-result" || frame.payload.length < 500) return 1;
    const copy = { from, to, frame: { type: frame.type, payload: frame.payload.slice() } };
    const now = cluster.clock.now();
    freeAt = Math.max(freeAt, now) + 5000;
    answerCount++;
    cluster.clock.setTimer(freeAt - now, () => cluster.links.repeat(copy));
    return 0;
  });
  await spoil(leader.memory, ".wal", 4);
  const behind = await bringBack();
  expect(await cluster.read(behind, { timeoutMs: 40_000 })).toEqual(texts);
  expect(answerCount).toBeLessThanOrEqual(4);
  await cluster.close();
});

test("an error that passes within a second costs no snapshot", async () => {
  const { cluster, leader, bringBack } = await withMemberBehind(2, withSnapshots);
  const mend = await spoil(leader.memory, ".wal", 4);
  const behind = await bringBack();
  await cluster.run(1000);
  mend();
  await expectCaughtUp(cluster, behind);
  expect([countersOf(leader).taken, ...findingsOf(leader)]).toEqual([0]);
  await cluster.close();
});

test("a leader with no other way keeps trying, and does not blame the follower", async () => {
  const { cluster, leader, bringBack } = await withMemberBehind(2);
  const mend = await spoil(leader.memory, ".wal", 4);
  const behind = await bringBack();
  await cluster.run(10_000);
  expect(findingsOf(leader)).toEqual(["task_failing read-log"]);
  mend();
  await expectCaughtUp(cluster, behind);
  expect(findingsOf(leader)).toEqual([]);
  await cluster.close();
});

test("a leader replaces a snapshot that it cannot read", async () => {
  const optionsOf = () => ({ ...withSnapshots(), snapshotTailBytes: 0, snapshotKeepBytesMax: 0 });
  const { cluster, leader, bringBack } = await withMemberBehind(3, optionsOf);
  await cluster.done(leader.replica.snapshot());
  await cluster.run(100);
  await spoil(leader.memory, ".qsnap", -1);
  await expectCaughtUp(cluster, await bringBack());
  expect(countersOf(leader).taken).toBe(2);
  await cluster.close();
});

test("a member that has started again applies entries that it can no longer read", async () => {
  const { cluster, bringBack } = await withMemberBehind(3);
  await expectCaughtUp(cluster, await bringBack());
  const again = await cluster.start(3, await cluster.crash(3), { raft: { applyBytesMax: 200 } });
  again.disk.holdsReads = true;
  await spoil(again.memory, ".wal", 4);
  again.disk.release();
  await expectCaughtUp(cluster, again);
  expect(findingsOf(again)).toEqual(["task_failing read-log"]);
  await cluster.close();
});

test("closing does not wait for a member that was asked for entries", async () => {
  const { cluster, leader, bringBack } = await withMemberBehind(3);
  const lender = cluster.node(3);
  lender.disk.holdsReads = true;
  await spoil(leader.memory, ".wal", 4);
  await bringBack();
  await cluster.until(() => lender.disk.heldReadCount > 0);
  let isClosed = false;
  void leader.replica.close().then(() => (isClosed = true));
  await cluster.within(100, () => isClosed);
  await cluster.close();
});

/** A group with a witness, in which node 2 is down, and has missed `texts`. */
async function witnessedWithMemberBehind() {
  const options = { ...small, snapshotEveryCount: 1000 };
  const { cluster, leader, witness } = await witnessed(3, options);
  const memory = await cluster.crash(2);
  for (const text of texts) await cluster.write(leader, text);
  return { cluster, leader, witness, bringBack: () => startMember(cluster, 2, {}, memory) };
}

test("a witness lends entries to its leader", async () => {
  const { cluster, leader, bringBack } = await witnessedWithMemberBehind();
  await spoil(leader.memory, ".wal", 4);
  const behind = await bringBack();
  await expectCaughtUp(cluster, behind);
  expect(countersOf(behind).restored).toBe(0);
  await cluster.close();
});

test("a witness that leads drops no entry that it cannot read, and the group goes on with its other member", async () => {
  const { cluster, leader, witness, bringBack } = await witnessedWithMemberBehind();
  const memory = await cluster.crash(leader.id);
  await spoil(witness.memory, ".wal", 4);
  const behind = await bringBack();
  await cluster.until(() => findingsOf(witness).includes("task_failing read-log"));
  await cluster.run(20_000);
  expect(witness.raft.firstIndex).toBeLessThanOrEqual(behind.raft.lastIndex + 1);
  await startMember(cluster, leader.id, {}, memory);
  await expectCaughtUp(cluster, behind);
  await cluster.close();
});
