import { none } from "@quorate/core";
import { expect, test } from "vitest";
import type { Cluster, Member } from "../cluster.ts";
import { electionTimeoutTicks, ledWithLatency, newestLeader, tickMs } from "../led.ts";

const lease = { consistency: "lease" } as const;

/** A group whose leader holds a lease, after it wrote "old". */
async function newLeased(size = 3): Promise<{ group: Cluster; old: Member }> {
  const { group, old } = await ledWithLatency(size);
  group.propose(old, "old");
  await group.until(() => group.nodes.every(({ journal }) => journal.commands.length === 1));
  await warm(group, old);
  return { group, old };
}

/** Reads once, so that the leader has evidence. */
async function warm(group: Cluster, leader: Member): Promise<void> {
  const read = group.ask(leader, lease);
  await group.until(() => read.isSettled);
  expect(read.value.answer).toEqual(["old"]);
}

/** Lets the others campaign as soon as they owe nobody anything, until one leads and wrote "new". */
async function electAnother(group: Cluster, old: Member): Promise<Member> {
  await group.until(() => {
    for (const node of group.others(old)) tryCampaign(node);
    return group.others(old).some(({ raft }) => raft.role === "leader");
  });
  const next = newestLeader(group) ?? expect.unreachable();
  group.propose(next, "new");
  await group.until(() => next.journal.commands.includes("new"));
  return next;
}

/** What an impatient operator may do. The core refuses while a leader was heard from. */
function tryCampaign(node: Member): void {
  if (node.raft.role !== "follower") return;
  try {
    node.raft.campaign();
  } catch {
    return;
  }
  node.components.loop.wake();
}

/** The rounds that the messages of a test ask for. */
function watchRounds(group: Cluster): Set<number> {
  const rounds = new Set<number>();
  group.links.loses = (message) => {
    if (message.kind === "heartbeat" && message.readRound > 0) rounds.add(message.readRound);
    return false;
  };
  return rounds;
}

test("a leader that holds a lease answers without asking anyone", async () => {
  const { group, old } = await newLeased();
  group.links.silence(old.id);
  const reads = [group.ask(old, lease), group.ask(old, { ...lease, atLeast: 3 })];
  // In this very iteration of the event loop: no message can have come or gone.
  await Promise.resolve();
  expect(reads.map(({ value }) => value)).toEqual([
    { index: 3, answer: ["old"] },
    { index: 3, answer: ["old"] },
  ]);
});

test("a group of one always holds its lease", async () => {
  const { group, old } = await newLeased(1);
  await group.run(5000);
  const read = group.ask(old, lease);
  await group.until(() => read.isSettled);
  expect(read.value.answer).toEqual(["old"]);
});

test("a steady load of lease reads never waits, and costs few rounds", async () => {
  const { group, old } = await newLeased();
  const rounds = watchRounds(group);
  for (let turn = 0; turn < 200; turn++) {
    const read = group.ask(old, lease);
    await Promise.resolve();
    expect(read.code).toBe("resolved");
    await group.run(50);
  }
  // Ten seconds, and a lease of half a second that is renewed at half its age.
  expect(rounds.size).toBeGreaterThan(20);
  expect(rounds.size).toBeLessThan(60);
});

test("a lease that nobody uses is not renewed", async () => {
  const { group } = await newLeased();
  const rounds = watchRounds(group);
  await group.run(5000);
  expect(rounds.size).toBe(0);
});

test("a slow clock and fast ones do not make a lease outlast an election (L5)", async () => {
  const { group, old } = await newLeased();
  const [rival] = group.others(old);
  if (rival === undefined) throw new Error("there are others");
  old.clock.setRate(0.9);
  for (const node of group.others(old)) node.clock.setRate(1.1);
  const resumes = group.others(old).map(({ clock }) => clock.pause());
  await group.run(300);
  // They are to go on just before one of their ticks is due.
  await group.until(() => Math.floor((rival.clock.now() % tickMs) / 5) === 16, 1);
  // When they go on, they hear of this round first, and then count the ticks that are late.
  const asked = group.ask(old);
  await group.run(10);
  for (const resume of resumes) resume();
  group.links.loses = ({ from }) => from === old.id;
  await group.until(() => asked.isSettled);
  group.links.silence(old.id);
  const start = group.clock.now();
  let answeredMs = 0;
  while (!group.others(old).some(({ raft }) => raft.role === "leader")) {
    tryCampaign(rival);
    const read = group.ask(old, { ...lease, timeoutMs: 1 });
    await group.run(5);
    if (read.code === "resolved") answeredMs = group.clock.now() - start;
  }
  const electedMs = group.clock.now() - start;
  expect(answeredMs).toBeLessThan(electedMs);
  // It is a close call: neither could be much different.
  expect(answeredMs).toBeGreaterThan(500);
  expect(electedMs).toBeLessThan(750);
});

for (const state of ["paused", "suspended"] as const) {
  test(`a leader that was ${state} counts on no lease (L5)`, async () => {
    const { group, old } = await newLeased();
    const resume = state === "paused" ? old.clock.pause() : old.clock.suspend();
    const next = await electAnother(group, old);
    // The first thing that happens to it: before its timers, and before any message.
    group.links.silence(old.id);
    resume();
    const read = group.ask(old, lease);
    await group.run(500);
    expect(read.code).toBe("pending");
    group.links.loses = undefined;
    await group.until(() => read.isSettled);
    expect(read.value.answer).toEqual(["old", "new"]);
    expect(next.raft.role).toBe("leader");
  });
}

test("a leader whose ticks tell of a pause counts on no lease, however short it was", async () => {
  const { group, old } = await newLeased();
  const resume = old.clock.pause();
  await group.run(320);
  resume();
  await group.run(5);
  group.links.silence(old.id);
  const read = group.ask(old, lease);
  await group.run(50);
  expect(read.code).toBe("pending");
  group.links.loses = undefined;
  await group.until(() => read.isSettled);
  expect(read.value.answer).toEqual(["old"]);
});

test("a round that was on its way while the machine was suspended is dated from its beginning", async () => {
  const { group, old } = await newLeased();
  await group.run(2000);
  group.links.holds = (message) => message.kind === "heartbeat-response";
  const asked = group.ask(old);
  await group.run(100);
  const resume = old.clock.suspend();
  const next = await electAnother(group, old);
  // The answers of that round arrive first, so that the old leader takes it for confirmed.
  group.links.holds = undefined;
  group.links.loses = (message) =>
    (message.to === old.id && message.term > old.raft.term) || message.from === old.id;
  resume();
  await group.until(() => asked.isSettled);
  const read = group.ask(old, lease);
  await group.run(200);
  expect(read.code).toBe("pending");
  group.links.loses = undefined;
  await group.until(() => read.isSettled);
  expect(read.value.answer).toEqual(["old", "new"]);
  expect(next.raft.role).toBe("leader");
});

test("late answers to an old round renew no lease (L3)", async () => {
  const { group, old } = await newLeased();
  await group.run(2000);
  group.links.holds = (message) => message.kind === "heartbeat-response";
  const asked = group.ask(old);
  await group.run(700);
  group.links.holds = undefined;
  await group.until(() => asked.isSettled);
  group.links.silence(old.id);
  const read = group.ask(old, lease);
  await group.run(50);
  expect(read.code).toBe("pending");
});

test("a clock that is set voids a lease, and the read asks the others instead", async () => {
  const { group, old } = await newLeased();
  const rounds = watchRounds(group);
  old.clock.setWall(-3_600_000);
  const read = group.ask(old, lease);
  await Promise.resolve();
  expect(read.code).toBe("pending");
  await group.until(() => read.isSettled);
  expect(read.value.answer).toEqual(["old"]);
  expect(rounds.size).toBe(1);
});

test("a transfer that was begun ends the lease for the rest of the term (L6)", async () => {
  const { group, old } = await newLeased();
  const [target, voter] = group.others(old);
  if (target === undefined || voter === undefined) throw new Error("there are three");
  const { term } = old.raft;
  group.links.holds = ({ kind }) => kind === "timeout-now";
  old.components.leadership.own.transfer(target.id, () => {});
  // It is given up, and the leader leads on, confirmed by rounds.
  await group.run(2 * electionTimeoutTicks * tickMs);
  expect([old.raft.role, old.raft.term]).toEqual(["leader", term]);
  const asked = group.ask(old);
  await group.until(() => asked.isSettled);
  // Then the request arrives after all; the others elect its target at once, and the old leader knows
  // nothing of it.
  group.links.holds = undefined;
  group.links.loses = (message) =>
    message.kind !== "timeout-now" && (message.from === old.id || message.to === old.id);
  await group.until(() => target.raft.role === "leader");
  group.propose(target, "new");
  await group.until(() => target.journal.commands.includes("new"));
  expect(old.raft.role).toBe("leader");
  const read = group.ask(old, lease);
  await group.run(20);
  expect(read.code).toBe("pending");
  group.links.loses = undefined;
  await group.until(() => read.isSettled);
  expect(read.value.answer).toEqual(["old", "new"]);
});

test("a lease is looked at again once the query is answered", async () => {
  const { group, old } = await newLeased();
  old.journal.holdsQueries = true;
  const read = group.ask(old, lease);
  await Promise.resolve();
  expect(old.journal.askingCount).toBe(1);
  const next = await electAnother(group, cutOff(group, old));
  expect(next.journal.commands).toEqual(["old", "new"]);
  old.journal.holdsQueries = false;
  old.journal.release();
  await group.run(50);
  expect(read.code).toBe("pending");
  group.links.loses = undefined;
  await group.until(() => read.isSettled);
  expect(read.value.answer).toEqual(["old", "new"]);
});

function cutOff(group: Cluster, node: Member): Member {
  group.links.silence(node.id);
  return node;
}

test("a lease read waits until everything committed is applied (L4)", async () => {
  const { group, old } = await newLeased();
  old.journal.holdsApplies = true;
  group.propose(old, "more");
  await group.until(() => old.raft.commitIndex === 4);
  const read = group.ask(old, lease);
  await group.run(100);
  expect(read.code).toBe("pending");
  old.journal.holdsApplies = false;
  old.journal.release();
  await group.until(() => read.isSettled);
  expect(read.value).toEqual({ index: 4, answer: ["old", "more"] });
});

test("a lease read waits for what is committed by others and not yet on this disk", async () => {
  const { group, old } = await newLeased();
  old.disk.holdsSyncs = true;
  group.propose(old, "more");
  await group.until(() => old.raft.commitIndex === 4);
  const read = group.ask(old, lease);
  await group.run(100);
  expect([read.code, old.raft.appliedIndex]).toEqual(["pending", 3]);
  old.disk.release();
  await group.until(() => read.isSettled);
  expect(read.value).toEqual({ index: 4, answer: ["old", "more"] });
});

test("a leader holds no lease before it has committed in its term (L1)", async () => {
  const { group, old } = await newLeased();
  // What the next leader needs in order to commit is held back; it hears from the others all the same.
  group.links.loses = (message) => message.from === old.id || message.to === old.id;
  await group.until(() => group.others(old).every(({ raft }) => raft.leader === none));
  group.links.holds = ({ kind }) => kind === "append-entries-response";
  await group.until(() => group.others(old).some(({ raft }) => raft.role === "leader"));
  const next = newestLeader(group) ?? expect.unreachable();
  const read = group.ask(next, lease);
  await group.run(300);
  expect(next.raft.role).toBe("leader");
  expect(read.code).toBe("pending");
  group.links.holds = undefined;
  await group.until(() => read.isSettled);
  expect(read.value.answer).toEqual(["old"]);
});

test("a lease of an earlier term is no lease", async () => {
  const { group, old } = await newLeased();
  const [between] = group.others(old);
  if (between === undefined) throw new Error("there are others");
  const { term } = old.raft;
  const handOver = async (from: Member, to: Member): Promise<void> => {
    from.components.leadership.own.transfer(to.id, () => {});
    await group.until(() => to.raft.role === "leader");
  };
  await handOver(old, between);
  // It never hears that anything is committed in its second term, while what it learned in its first is
  // still young.
  group.links.holds = (message) =>
    message.kind === "append-entries-response" && message.term === term + 2;
  await handOver(between, old);
  expect(old.raft.term).toBe(term + 2);
  group.links.silence(old.id);
  const read = group.ask(old, lease);
  await group.run(20);
  expect(read.code).toBe("pending");
});

test.for([
  { size: 3, roundCount: 0 },
  { size: 5, roundCount: 1 },
])("a lease read on a follower of $size is a linearizable one", async ({ size, roundCount }) => {
  const { group, old } = await newLeased(size);
  const rounds = watchRounds(group);
  const [follower] = group.others(old);
  if (follower === undefined) throw new Error("there are followers");
  const read = group.ask(follower, lease);
  await group.until(() => read.isSettled);
  expect(read.value.answer).toEqual(["old"]);
  expect(rounds.size).toBe(roundCount);
  // Nor does what it learned let it answer by itself, once another may lead.
  group.links.silence(follower.id);
  const cut = group.ask(follower, lease);
  await group.run(300);
  expect(cut.code).toBe("pending");
});

test("a lease read that is refused settles, whatever it waits for", async () => {
  const { group, old } = await newLeased();
  await group.run(2000);
  group.links.silence(old.id);
  const unanswered = group.ask(old, { ...lease, timeoutMs: 300 });
  await group.run(400);
  expect(unanswered.code).toBe("unavailable");
  const closed = group.ask(old, lease);
  await group.stop(old.id);
  expect(closed.code).toBe("closed");
});

test("lease reads are refused without the promise that they need", async () => {
  const { group } = await ledWithLatency(3, { raft: { leaseReads: false } });
  const read = group.ask(group.leader, lease);
  await group.run(10);
  expect(read.code).toBe("invalid_argument");
});
