import { expect, test } from "vitest";
import type { Cluster, Member } from "../cluster.ts";
import { addLearner, ledWithLatency } from "../led.ts";

const stalenessMsMax = 1000;
const bounded = { consistency: "local", stalenessMsMax } as const;

/** A group, one of its followers, and a write that all have applied. */
async function newGroup(): Promise<{ group: Cluster; leader: Member; follower: Member }> {
  const { group } = await ledWithLatency(3);
  const { leader } = group;
  const [follower] = group.others(leader);
  if (follower === undefined) throw new Error("there are followers");
  group.propose(leader, "old");
  await group.until(() => group.nodes.every(({ journal }) => journal.commands.length === 1));
  return { group, leader, follower };
}

async function settle(group: Cluster, node: Member): Promise<readonly string[]> {
  const read = group.ask(node, bounded);
  await group.until(() => read.isSettled);
  return read.value.answer;
}

test("a read that may be a little old asks once, and then no more until that is too long ago", async () => {
  const { group, follower } = await newGroup();
  const first = group.ask(follower, bounded);
  await Promise.resolve();
  expect(first.code).toBe("pending");
  await group.until(() => first.isSettled);
  expect(first.value).toEqual({ index: 3, answer: ["old"] });
  group.links.silence(follower.id);
  const asked = group.clock.now();
  let answeredMs = 0;
  for (let turn = 0; turn < 300; turn++) {
    const read = group.ask(follower, { ...bounded, timeoutMs: 1 });
    await group.run(5);
    if (read.code === "resolved") answeredMs = group.clock.now() - asked;
  }
  // Less what clocks may hide.
  expect(answeredMs).toBeGreaterThan(800);
  expect(answeredMs).toBeLessThan(stalenessMsMax);
});

test("a slow clock does not let a read be older than it may", async () => {
  const { group, leader, follower } = await newGroup();
  follower.clock.setRate(0.9);
  await settle(group, follower);
  group.links.silence(follower.id);
  const cutAt = group.clock.now();
  group.propose(leader, "new");
  await group.until(() => leader.journal.commands.includes("new"));
  await group.run(stalenessMsMax - (group.clock.now() - cutAt));
  const read = group.ask(follower, bounded);
  await group.run(100);
  expect(read.code).toBe("pending");
  group.links.loses = undefined;
  await group.until(() => read.isSettled);
  expect(read.value.answer).toEqual(["old", "new"]);
});

test.each(["paused", "suspended"] as const)(
  "a replica that was %s does not take what it knew for young",
  async (state) => {
    const { group, leader, follower } = await newGroup();
    await settle(group, follower);
    const resume = state === "paused" ? follower.clock.pause() : follower.clock.suspend();
    group.propose(leader, "new");
    await group.run(2 * stalenessMsMax);
    group.links.silence(follower.id);
    resume();
    const read = group.ask(follower, bounded);
    await group.run(100);
    expect(read.code).toBe("pending");
    group.links.loses = undefined;
    await group.until(() => read.isSettled);
    expect(read.value.answer).toEqual(["old", "new"]);
  },
);

test("a steady load of reads that may be a little old never waits", async () => {
  const { group, follower } = await newGroup();
  await settle(group, follower);
  let askedCount = 0;
  group.links.loses = ({ kind }) => {
    if (kind === "read-index") askedCount++;
    return false;
  };
  for (let turn = 0; turn < 100; turn++) {
    const read = group.ask(follower, bounded);
    await Promise.resolve();
    expect(read.code).toBe("resolved");
    await group.run(100);
  }
  // Ten seconds, at half a second each.
  expect(askedCount).toBeGreaterThan(10);
  expect(askedCount).toBeLessThan(35);
});

test("a read that may be a little old waits for what was current then", async () => {
  const { group, leader, follower } = await newGroup();
  follower.disk.holdsSyncs = true;
  group.propose(leader, "new");
  await group.until(() => leader.journal.commands.includes("new"));
  const asked = group.ask(follower);
  await group.run(50);
  // The follower knows by now that "new" was current, and cannot apply it before its disk has it.
  const read = group.ask(follower, bounded);
  await group.run(50);
  expect([asked.code, read.code]).toEqual(["pending", "pending"]);
  follower.disk.release();
  await group.until(() => read.isSettled);
  expect(read.value.answer).toEqual(["old", "new"]);
});

test("a local read without a bound answers whatever there is", async () => {
  const { group, follower } = await newGroup();
  group.links.silence(follower.id);
  await group.run(5000);
  const read = group.ask(follower, { consistency: "local" });
  await Promise.resolve();
  expect(read.value).toEqual({ index: 3, answer: ["old"] });
});

test.each([
  ["local", {}],
  ["bounded", { stalenessMsMax }],
] as const)("a %s read sees what its token stands for", async (_, bound) => {
  const { group, leader, follower } = await newGroup();
  await settle(group, follower);
  group.links.holds = ({ to, kind }) => to === follower.id && kind === "append-entries";
  group.propose(leader, "new");
  await group.until(() => leader.journal.commands.includes("new"));
  const token = leader.raft.appliedIndex;
  const read = group.ask(follower, { consistency: "local", ...bound, atLeast: token });
  const unbound = group.ask(follower, { consistency: "local" });
  await group.run(100);
  expect(unbound.value.answer).toEqual(["old"]);
  expect(read.code).toBe("pending");
  group.links.holds = undefined;
  await group.until(() => read.isSettled);
  expect(read.value).toEqual({ index: token, answer: ["old", "new"] });
  // What a read saw is a token, too.
  const { index } = read.value;
  const next = group.ask(leader, { consistency: "linearizable", atLeast: index });
  await group.until(() => next.isSettled);
  expect(next.value.index).toBeGreaterThanOrEqual(index);
});

test("a learner reads like any other, also while leaders change (L10)", async () => {
  const { group } = await ledWithLatency(3);
  const learner = await addLearner(group, 4);
  const reads = [
    group.ask(learner),
    group.ask(learner, { consistency: "lease" }),
    group.ask(learner, bounded),
  ];
  await group.until(() => reads.every(({ isSettled }) => isSettled));
  expect(reads.map(({ code }) => code)).toEqual(["resolved", "resolved", "resolved"]);
  // The question gets lost, with the leader that it was put to.
  const old = group.leader;
  group.links.silence(old.id);
  const lost = group.ask(learner);
  await group.until(() => lost.isSettled);
  expect(lost.code).toBe("resolved");
  expect(learner.raft.leader).not.toBe(old.id);
});

test("a token that the group never reaches is refused in time", async () => {
  const { group, leader } = await newGroup();
  const reads = (["linearizable", "lease", "local"] as const).map((consistency) =>
    group.ask(leader, { consistency, atLeast: 1000, timeoutMs: 500 }),
  );
  await group.run(600);
  expect(reads.map(({ code }) => code)).toEqual(["unavailable", "unavailable", "unavailable"]);
});
