import { at, type Message, type RaftOptions } from "@quorate/core";
import { explain } from "@quorate/runtime";
import { expect, test, vi } from "vitest";
import type { Cluster, ClusterOptions, Member } from "../cluster.ts";
import { addLearner, newCluster, newestLeader } from "../led.ts";

const lease = { consistency: "lease" } as const;

/** These options promise 2,454 ms, 636 ms and nothing. */
const long: ClusterOptions = { raft: { leaseReads: true, electionTimeoutTicks: 30 } };
const short: ClusterOptions = { raft: { leaseReads: true } };
const without: ClusterOptions = {};

/** A group whose members have these options. The first one leads, and has written "old". */
async function newGroup(...options: readonly ClusterOptions[]) {
  const group = newCluster(options.length, { callTimeoutMs: 60_000 }, 5);
  group.latencyMs = 5;
  for (const [offset, own] of options.entries()) await group.start(offset + 1, undefined, own);
  await group.untilLed();
  const leader = group.node(1);
  await group.done(group.leader.replica.transferLeadership(1));
  await group.write(leader, "old");
  await group.run(500);
  return { group, leader };
}

/** For how long after one read `leader` answers lease reads while it hears nobody, in milliseconds. */
async function leaseMsOf(group: Cluster, leader: Member): Promise<number> {
  const beganMs = group.clock.now();
  await group.read(leader);
  await group.run(50);
  group.links.silence(leader.id);
  let lastedMs = 0;
  while (await isAnsweredAtOnce(group, leader)) {
    lastedMs = group.clock.now() - beganMs;
    await group.run(10);
  }
  return lastedMs;
}

async function isAnsweredAtOnce(group: Cluster, leader: Member): Promise<boolean> {
  const read = group.ask(leader, { ...lease, timeoutMs: 100 });
  await Promise.resolve();
  return read.code === "resolved";
}

/** Restarts a member at once on its disk. */
async function restart(group: Cluster, id: number, options: ClusterOptions): Promise<void> {
  const { memory } = group.node(id);
  await group.stop(id);
  await group.start(id, memory, options);
}

const quickTicks = { ...short, tickMs: 30 };
const fewTicks: ClusterOptions = { raft: { leaseReads: true, electionTimeoutTicks: 5 } };

test.for([
  { others: "fewer ticks", options: short },
  { others: "shorter ticks", options: { ...long, tickMs: 30 } },
  { others: "no leases", options: without },
])("a leader that is cut off misses no write of voters with $others", async ({ options }) => {
  const { group, leader } = await newGroup(long, options, options);
  await group.read(leader);
  group.links.silence(leader.id);
  await group.until(() => newestLeader(group) !== leader);
  await group.write(newestLeader(group) ?? expect.unreachable(), "new");
  expect(leader.raft.role).toBe("leader");
  expect(await isAnsweredAtOnce(group, leader)).toBe(false);
});

// A leader's own clock may be slow, so it uses nine tenths of a promise, less 50 ms.
test.for([
  { name: "all are alike", options: [long, long, long], ms: 2160 },
  { name: "one other voter promises as much", options: [long, without, long], ms: 2160 },
  { name: "the best other voter promises less", options: [long, without, short], ms: 525 },
  { name: "the others promise more", options: [short, long, long], ms: 525 },
  { name: "one of four promises as much", options: [long, long, short, without, without], ms: 525 },
  { name: "the others promise nothing", options: [long, without, without], ms: 0 },
])("a lease lasts $ms ms if $name", async ({ options, ms }) => {
  const { group, leader } = await newGroup(...options);
  const lastedMs = await leaseMsOf(group, leader);
  expect(lastedMs).toBeLessThanOrEqual(ms + 5);
  expect(lastedMs).toBeGreaterThanOrEqual(ms - 15);
});

test("without a promise, a lease read asks a majority", async () => {
  const { group, leader } = await newGroup(long, without, without);
  expect(await group.read(leader, lease)).toEqual(["old"]);
  expect(await group.read(leader, lease)).toEqual(["old"]);
});

test("the promise of a witness counts like any other", async () => {
  const { group, leader } = await newGroup(long, without, { ...short, witness: true });
  expect(await leaseMsOf(group, leader)).toBeCloseTo(520, -2);
});

test("the promise of a learner does not count", async () => {
  const { group, leader } = await newGroup(short, without, without);
  await addLearner(group, 4);
  await restart(group, 4, { ...short, voters: [], join: true, addresses: new Map() });
  await group.run(500);
  expect(await leaseMsOf(group, leader)).toBe(0);
});

test("a voter that promises nothing and answers first does not keep a busy leader from its lease", async () => {
  const { group, leader } = await newGroup(long, without, long);
  group.links.delayMs.set(3, 40);
  const answered: boolean[] = [];
  for (let turn = 0; turn < 40; turn++) {
    answered.push(await isAnsweredAtOnce(group, leader));
    await group.run(5);
  }
  expect(answered.slice(20)).not.toContain(false);
});

test("an answer to an earlier round promises nothing for a later one", async () => {
  const { group, leader } = await newGroup(long, without, long);
  await group.read(leader);
  await group.run(50);
  group.links.silence(3);
  await group.run(2500);
  await group.read(leader);
  expect(await isAnsweredAtOnce(group, leader)).toBe(false);
});

test("a voter that has restarted with other options is taken at its new word", async () => {
  const { group, leader } = await newGroup(long, long, without);
  await group.read(leader);
  await restart(group, 2, short);
  await group.run(2500);
  expect(await leaseMsOf(group, leader)).toBeCloseTo(520, -2);
});

test("the promises of an earlier term do not count for the rounds of a new one", async () => {
  const { group, leader } = await newGroup(long, long, without);
  for (let round = 0; round < 5; round++) await group.read(leader);
  await group.run(50);
  await group.done(leader.replica.transferLeadership(3));
  group.links.silence(2);
  await group.done(group.node(3).replica.transferLeadership(1));
  await group.write(leader, "new");
  expect(await leaseMsOf(group, leader)).toBe(0);
});

test("a voter of an earlier release, which states no promise, is trusted to have the leader's", async () => {
  const { group, leader } = await newGroup(long, short, short);
  for (const { components } of group.others(leader)) {
    vi.spyOn(components.network.promises, "stated").mockImplementation((messages) => messages);
  }
  expect(await leaseMsOf(group, leader)).toBeGreaterThan(2000);
});

test("a change of members ends a lease, since the next one leads to voters that have promised nothing", async () => {
  const { group, leader } = await newGroup(long);
  await addLearner(group, 2);
  await addLearner(group, 3);
  await group.read(leader);
  expect(await isAnsweredAtOnce(group, leader)).toBe(true);
  for (const id of [2, 3]) await group.done(leader.replica.members.promote(id));
  expect(await isAnsweredAtOnce(group, leader)).toBe(false);
});

test.for([
  { raft: {}, count: 0 },
  { raft: { leaseReads: true }, count: 2 },
])("with $raft, $count kinds of messages state a promise", async ({ raft, count }) => {
  const options: { raft: RaftOptions } = { raft };
  const { group, leader } = await newGroup(options, options, options);
  const kinds = new Set<Message["kind"]>();
  group.links.loses = (traffic) => {
    if ("promiseMs" in traffic) kinds.add(traffic.kind);
    return false;
  };
  await group.read(leader);
  await group.write(leader, "new");
  expect(kinds.size).toBe(count);
});

test.for([
  {
    own: long,
    other: short,
    says: "leases of 636 ms, while its leader, node 1, allows leases of 2454 ms",
  },
  { own: short, other: quickTicks, says: "Node 3 allows leases of 190 ms" },
  { own: short, other: fewTicks, says: "Node 3 allows leases of 181 ms" },
  { own: short, other: without, says: "Node 3 runs without leaseReads" },
  { own: without, other: short, says: "node 1, runs without leaseReads" },
])("a finding says: $says", async ({ own, other, says }) => {
  const { group, leader } = await newGroup(own, own, other);
  const findings = () => explain(leader.replica.status());
  expect(findings()).toMatchObject([{ code: "timing_differs", severity: "info", peers: [3] }]);
  expect(at(findings(), 0).message).toContain(says);
  await restart(group, 3, own);
  await group.run(1000);
  expect(findings()).toEqual([]);
});

test("timing that still differs after ten minutes is a warning", async () => {
  const slow = { tickMs: 10_000 };
  const group = newCluster(2, slow, 10_000);
  await group.start(1, undefined, { leadsFirst: true });
  await group.start(2, undefined, short);
  await group.within(600_000, () => newestLeader(group) !== undefined);
  const severity = () => at(explain(group.leader.replica.status()), 0).severity;
  await group.run(500_000);
  expect(severity()).toBe("info");
  await group.run(200_000);
  expect(severity()).toBe("warning");
});
