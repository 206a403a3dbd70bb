import { none } from "@quorate/core";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import type { MemberWish } from "../../src/api/member-wish.ts";
import type { MembersView } from "../../src/api/members-view.ts";
import {
  addLearner,
  change,
  changesOf,
  incarnationOf,
  join,
  led,
  newCluster,
  newestLeader,
  tickMs,
} from "../led.ts";

function roles({ confState }: MembersView): { voters: number[]; learners: number[] } {
  return { voters: [...confState.voters], learners: [...confState.learners] };
}

const addition: MemberWish = { kind: "add", id: 4, address: "host-4" };

test("a new member that nobody hears of stays a learner, and asking again goes on from there", async () => {
  const group = await led(3);
  const added = change(group.node(2), addition, { timeoutMs: 3000 });
  await group.untilSettled([added]);
  expect(added.code).toBe("catch_up_failed");
  // It stays a learner, so it would be wrong to say that nothing happened.
  expect(added.error.outcome).toBe("unknown");
  expect(added.error.message).toContain("node 4 has entry 0");
  expect(roles(group.node(1).replica.members.list())).toEqual({ voters: [1, 2, 3], learners: [4] });
  await join(group, 4);
  const again = change(group.node(2), addition);
  await group.untilSettled([again]);
  expect(roles(again.value)).toEqual({ voters: [1, 2, 3, 4], learners: [] });
});

test("a change that waits for a silent node gives way to another", async () => {
  const group = await led(3);
  const leader = group.node(1);
  const added = change(group.node(2), addition);
  await group.run(5 * tickMs);
  const early = change(leader, { kind: "remove", id: 4 });
  await group.untilSettled([early]);
  expect(early.code).toBe("change_pending");
  await group.run(20 * tickMs);
  const removed = change(leader, { kind: "remove", id: 4 });
  await group.untilSettled([removed, added]);
  expect(roles(removed.value)).toEqual({ voters: [1, 2, 3], learners: [] });
  expect(added.code).toBe("catch_up_failed");
  expect(added.error.message).toContain("another change was asked for, and in round 1");
});

longTest("a change that waits for a node that still learns does not give way", async () => {
  const group = await led(3);
  const leader = group.node(1);
  await join(group, 4);
  group.links.delayMs.set(4, 2500);
  const added = change(leader, addition);
  // Each of its answers takes longer than a round may, and none is longer ago than that.
  for (let tick = 0; tick < 60 && !added.isSettled; tick++) {
    group.propose(leader, `${tick}`);
    await group.run(tickMs);
    if (tick < 30) continue;
    const other = change(leader, { kind: "demote", id: 3 });
    await group.untilSettled([other], 0);
    expect(other.code).toBe("change_pending");
  }
  expect(added.isSettled).toBe(false);
});

longTest("a new member that the log runs away from stays a learner", async () => {
  const group = await led(3);
  await join(group, 4);
  // Each answer takes longer than a round may.
  group.links.delayMs.set(4, 1200);
  const added = change(group.node(1), addition, { timeoutMs: 100_000 });
  for (let tick = 0; tick < 400 && !added.isSettled; tick++) {
    group.propose(group.node(1), `${tick}`);
    await group.run(tickMs);
  }
  expect(added.code).toBe("catch_up_failed");
  expect(added.error.message).toContain("the log grows too fast");
  group.links.delayMs.clear();
  const again = change(group.node(1), addition);
  await group.untilSettled([again]);
  expect(roles(again.value).voters).toEqual([1, 2, 3, 4]);
});

test("a learner that has the whole log, and is gone, is not made a voter", async () => {
  const group = await led(1);
  await join(group, 2);
  const learns = change(group.node(1), { ...addition, id: 2, address: "host-2", as: "learner" });
  await group.untilSettled([learns]);
  await group.run(30 * tickMs);
  group.hub.isolate(2);
  await group.run(30 * tickMs);
  const promoted = change(group.node(1), { kind: "promote", id: 2 }, { timeoutMs: 3000 });
  await group.untilSettled([promoted]);
  expect(promoted.code).toBe("catch_up_failed");
  expect(promoted.error.message).toContain("node 2 is silent");
  expect(promoted.error.message).toContain('can be reached at "host-2"');
  group.hub.rejoin(2);
  const again = change(group.node(1), { kind: "promote", id: 2 });
  await group.untilSettled([again]);
  expect(roles(again.value).voters).toEqual([1, 2]);
});

test("no change leaves a group without a majority that answers", async () => {
  const group = await led(3);
  group.hub.isolate(3);
  await group.run(30 * tickMs);
  const removed = change(group.node(1), { kind: "remove", id: 2 }, { timeoutMs: 3000 });
  await group.untilSettled([removed]);
  expect(removed.code).toBe("unavailable");
  expect(removed.error.outcome).toBe("not-applied");
  expect(removed.error.message).toContain("1 of 2 voters after it are silent: 3");
  expect(roles(group.node(1).replica.members.list()).voters).toEqual([1, 2, 3]);
  const rightly = change(group.node(1), { kind: "remove", id: 3 });
  await group.untilSettled([rightly]);
  expect(roles(rightly.value).voters).toEqual([1, 2]);
});

test.each([
  ["a follower", 2, "closes"],
  ["a follower", 2, "stays open"],
  ["the leader", 1, "closes"],
])("%s (%i) keeps its vote if another has just died, whose connection %s", async (_, id, fate) => {
  const group = await led(3);
  await group.run(3 * tickMs);
  if (fate === "closes") group.hub.isolate(3);
  else group.links.silence(3);
  const removed = change(group.node(1), { kind: "remove", id }, { timeoutMs: 3000 });
  await group.untilSettled([removed]);
  expect([removed.code, removed.error.outcome]).toEqual(["unavailable", "not-applied"]);
  expect(roles(group.node(1).replica.members.list()).voters).toEqual([1, 2, 3]);
  await group.done(group.node(2).replica.propose(Uint8Array.of(1)));
});

test("a removal that waits for the answers of live voters does not give way", async () => {
  const group = await led(5);
  group.latencyMs = 20;
  await group.run(3 * tickMs);
  const first = change(group.node(1), { kind: "remove", id: 5 });
  const second = change(group.node(1), { kind: "remove", id: 4 });
  await group.untilSettled([first, second]);
  expect([roles(first.value).voters, second.code]).toEqual([[1, 2, 3, 4], "change_pending"]);
});

test("a replacement of a learner ends with a learner", async () => {
  const group = await led(3);
  await addLearner(group, 4);
  await join(group, 5);
  const view = await group.done(
    group.leader.replica.members.replace(4, { id: 5, address: "host-5" }),
  );
  expect(roles(view)).toEqual({ voters: [1, 2, 3], learners: [5] });
});

test("a replacement that is repeated after the old voter was removed says what to call", async () => {
  const group = await led(3);
  const wish: MemberWish = { kind: "replace", id: 3, by: { id: 4, address: "host-4" } };
  const first = change(group.node(1), wish, { timeoutMs: 3000 });
  await group.untilSettled([first]);
  expect(first.code).toBe("catch_up_failed");
  await group.done(group.node(1).replica.members.remove(3));
  await join(group, 4);
  const again = change(group.node(1), wish);
  await group.untilSettled([again]);
  expect(again.code).toBe("invalid_change");
  expect(again.error.message).toContain("node 4 is a learner: if it is to vote, promote it");
});

test("a change that would leave no majority that answers gives way to another", async () => {
  const group = await led(3);
  group.hub.isolate(3);
  await group.run(25 * tickMs);
  const wrong = change(group.node(2), { kind: "remove", id: 2 });
  await group.run(tickMs);
  const right = change(group.node(1), { kind: "remove", id: 3 });
  await group.untilSettled([right, wrong]);
  expect(roles(right.value).voters).toEqual([1, 2]);
  expect(wrong.code).toBe("unavailable");
  expect(wrong.error.message).toContain("another change was asked for before this one could begin");
});

test("leadership lost before anything was proposed: the next leader makes the change", async () => {
  const group = await led(3);
  const old = group.node(1);
  group.links.silence(1);
  // A change that nobody else will ever hear of keeps the one that is asked for waiting.
  const [step] = old.replica.members.plan({ kind: "demote", id: 2 }).steps;
  if (step === undefined) expect.fail("there is a step");
  old.raft.proposeChange(step.change);
  const asked = change(old, { kind: "demote", id: 3 });
  await group.until(() => (newestLeader(group)?.id ?? 1) !== 1);
  expect(asked.isSettled).toBe(false);
  group.links.loses = undefined;
  await group.untilSettled([asked]);
  expect(roles(asked.value)).toEqual({ voters: [1, 2], learners: [3] });
});

test("leadership lost in the midst is told as such, and asking again brings it to its end", async () => {
  const group = await led(5);
  const old = group.node(1);
  await join(group, 6);
  group.links.delayMs.set(6, 2500);
  const wish: MemberWish = { kind: "replace", id: 5, by: { id: 6, address: "host-6" } };
  const replaced = change(old, wish);
  await group.run(3 * tickMs);
  expect(roles(old.replica.members.list()).learners).toEqual([6]);
  old.raft.stepDown();
  await group.untilSettled([replaced]);
  expect(replaced.code).toBe("leadership_lost");
  expect(replaced.error.outcome).toBe("unknown");
  group.links.delayMs.clear();
  const again = change(old, wish);
  await group.untilSettled([again]);
  expect(roles(again.value)).toEqual({ voters: [1, 2, 3, 4, 6], learners: [] });
});

test("the connection to the leader is lost: nobody knows what became of the change", async () => {
  const group = await led(3);
  const asked = change(group.node(2), { kind: "demote", id: 3 });
  group.hub.isolate(1);
  await group.untilSettled([asked], tickMs);
  expect(asked.code).toBe("leadership_lost");
});

test("a leader without a majority cannot tell what becomes of a change", async () => {
  const group = await led(3);
  group.links.silence(1);
  const asked = change(group.node(1), addition, { timeoutMs: 500 });
  await group.untilSettled([asked]);
  expect(asked.code).toBe("deadline_exceeded");
  // It was appended, but nobody else ever saw it.
  await group.until(() => (newestLeader(group)?.id ?? 1) !== 1);
  group.links.loses = undefined;
  await group.until(() => group.node(1).raft.leader === newestLeader(group)?.id);
  expect(roles(group.node(1).replica.members.list()).learners).toEqual([]);
});

test("a change that could not begin in time did nothing", async () => {
  const group = await led(3);
  const leader = group.node(1);
  const [step] = leader.replica.members.plan({ kind: "demote", id: 3 }).steps;
  if (step === undefined) expect.fail("there is a step");
  group.links.silence(1);
  leader.raft.proposeChange(step.change);
  const asked = change(leader, addition, { timeoutMs: 500 });
  await group.untilSettled([asked]);
  expect(asked.code).toBe("unavailable");
  expect(asked.error.cause).toMatchObject({ code: "change_pending" });
});

/** An abort signal that a test pulls. */
function newAbort(): { signal: AbortSignal; abort: (reason: unknown) => void } {
  const controller = new AbortController();
  return { signal: controller.signal, abort: (reason) => controller.abort(reason) };
}

test("a change is given up by its caller: before it begins, and in its midst", async () => {
  const group = await led(3);
  const [early, midst, waiting] = [newAbort(), newAbort(), newAbort()];
  const leader = group.node(1);
  // Nothing was proposed while the learner that is to be promoted catches up.
  const learner = change(leader, { ...addition, as: "learner" });
  await group.untilSettled([learner]);
  const promoted = change(leader, { kind: "promote", id: 4 }, { signal: early.signal });
  await group.run(tickMs);
  early.abort("enough");
  await group.untilSettled([promoted]);
  expect([promoted.code, promoted.error.outcome]).toEqual(["aborted", "not-applied"]);
  expect(promoted.error.cause).toBe("enough");

  group.links.silence(1);
  const removed = change(leader, { kind: "remove", id: 4 }, { signal: midst.signal });
  midst.abort("enough");
  await group.untilSettled([removed]);
  expect(removed.code).toBe("aborted");
  expect(removed.error.outcome).toBe("unknown");

  group.hub.isolate(2);
  await group.until(() => group.node(2).raft.leader === none);
  const unled = change(group.node(2), { kind: "demote", id: 3 }, { signal: waiting.signal });
  waiting.abort("enough");
  await group.untilSettled([unled]);
  expect([unled.code, unled.error.outcome]).toEqual(["aborted", "not-applied"]);
});

test("every call settles when its replica stops", async () => {
  const group = await led(3);
  const performed = change(group.node(1), addition);
  const forwarded = change(group.node(2), { kind: "demote", id: 3 });
  group.hub.isolate(3);
  await group.until(() => group.node(3).raft.leader === none);
  const waiting = change(group.node(3), { kind: "demote", id: 3 });
  await group.stop(...group.ids);
  await group.untilSettled([performed, forwarded, waiting], 0);
  expect([performed, forwarded, waiting].map(({ code }) => code)).toEqual([
    "stopped",
    // The leader answered at once that it is busy with the first.
    "change_pending",
    "closed",
  ]);
  expect(group.node(1).replica.status().pending.calls).toBe(0);
});

test("the leader records what members say of themselves, but not in the way of a change", async () => {
  const group = await led(3);
  const leader = group.node(1);
  const index = leader.raft.lastIndex;
  // A change that takes its time: nothing is heard of the new member.
  const added = change(leader, addition, { timeoutMs: 3000 });
  leader.components.members.onPeerSeen({
    id: 2,
    address: "moved",
    incarnation: incarnationOf(group, 2),
  });
  await group.run(15 * tickMs);
  expect(leader.raft.lastIndex).toBe(index + 1);
  await group.untilSettled([added]);
  await group.until(() => leader.raft.lastIndex === index + 2);
  await group.run(2 * tickMs);
  expect(group.node(3).replica.members.list().members[1]).toMatchObject({
    address: "moved",
    incarnation: incarnationOf(group, 2),
  });
  expect(group.links.peers.get(3)?.find(({ id }) => id === 2)).toEqual({
    id: 2,
    address: "moved",
    incarnation: incarnationOf(group, 2),
  });
});

test("a follower remembers what it was told, and records it once it leads", async () => {
  const group = newCluster(3);
  await group.found([1, 2]);
  const follower = group.node(2);
  group.hub.cut(1, 3);
  await group.start(3);
  follower.components.members.onPeerSeen({
    id: 9,
    address: "host-9",
    incarnation: new Uint8Array(16).fill(9),
  });
  await group.run(20 * tickMs);
  expect(follower.replica.members.list().members[2]?.incarnation).toBeUndefined();
  await group.done(follower.replica.transferLeadership(2));
  await group.until(
    () => group.node(1).replica.members.list().members[2]?.incarnation !== undefined,
  );
  // The log of node 3 takes one change; who is no member is none of the group's business.
  await group.run(30 * tickMs);
  expect(changesOf(follower)).toHaveLength(2);
  expect(
    group
      .node(1)
      .replica.members.list()
      .members.map(({ incarnation }) => incarnation),
  ).toEqual([incarnationOf(group, 1), incarnationOf(group, 2), incarnationOf(group, 3)]);
});

test("moves are recorded at a bounded pace", async () => {
  const group = await led(3);
  const leader = group.node(1);
  const index = leader.raft.lastIndex;
  const ticks = 100;
  for (let tick = 0; tick < ticks; tick++) {
    leader.components.members.onPeerSeen({
      id: 2,
      address: `at-${tick}`,
      incarnation: incarnationOf(group, 2),
    });
    await group.run(tickMs);
  }
  const count = leader.raft.lastIndex - index;
  expect(count).toBeGreaterThan(1);
  expect(count).toBeLessThanOrEqual((ticks * tickMs) / 1000 + 1);
});
