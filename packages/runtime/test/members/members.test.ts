import { decodeConfChange } from "@quorate/core";
import { expect, test } from "vitest";
import type { MembersView } from "../../src/api/members-view.ts";
import { type Cluster, type Member, Watched } from "../cluster.ts";
import {
  change,
  changesOf,
  compacting,
  incarnationOf,
  join,
  led,
  newCluster,
  newestLeader,
  tickMs,
} from "../led.ts";

/** A view as text: `1 2 l3 -9`, the tombstones last. */
function show({ members, removed }: MembersView): string {
  const signs = { voter: "", learner: "l", outgoing: "o" };
  const words = members.map(({ id, role }) => signs[role] + id);
  return [...words, ...removed.map((id) => `-${id}`)].join(" ");
}

/** Waits until every node lists the `expected` members, except those that it names as removed. */
function agree(group: Cluster, expected: string): Promise<void> {
  const staying = group.nodes.filter(({ id }) => !expected.split(" ").includes(`-${id}`));
  return group.within(30_000, () =>
    staying.every(({ replica }) => show(replica.members.list()) === expected),
  );
}

test("a new voter learns, votes, and everybody knows it and where it is", async () => {
  const group = await led(3);
  const joining = await join(group, 4);
  expect(show(joining.replica.members.list())).toBe("");
  const added = new Watched(
    group.node(1).replica.members.add({ id: 4, address: "host-4", priority: 7 }),
  );
  await group.untilSettled([added]);
  expect(show(added.value)).toBe("1 2 3 4");
  expect(added.value.members[3]).toEqual({
    id: 4,
    role: "voter",
    address: "host-4",
    priority: 7,
    incarnation: incarnationOf(group, 4),
  });
  await agree(group, "1 2 3 4");
  // What the leader says of itself, then a learner, then a voter: no commit waits for an empty disk.
  const learnersAfter = changesOf(group.node(1)).map(
    ({ data }) => decodeConfChange(data).result?.learners,
  );
  // What nodes said of themselves, two steps, and the entry by which a majority knows of them.
  expect(learnersAfter).toEqual([[], [4], [], []]);
  expect(group.links.peers.get(joining.id)?.map(({ id, address }) => [id, address])).toEqual([
    [1, "host-1"],
    [2, "host-2"],
    [3, "host-3"],
  ]);
  expect(group.links.peers.get(2)?.map(({ id }) => id)).toEqual([1, 3, 4]);
});

test("what is asked of a follower is done by the leader, and answered", async () => {
  const group = await led(3);
  await join(group, 4);
  const added = change(group.node(3), { kind: "add", id: 4, address: "host-4", as: "learner" });
  await group.untilSettled([added]);
  expect(show(added.value)).toBe("1 2 3 l4");
  expect(added.value.members[3]?.address).toBe("host-4");
});

test("what is asked while nobody leads waits for a leader", async () => {
  const group = newCluster(3);
  for (const id of group.voters) await group.start(id);
  const removed = change(group.node(2), { kind: "remove", id: 3 });
  await group.untilSettled([removed]);
  expect(show(removed.value)).toBe("1 2 -3");
});

test("a removed member leaves a tombstone, and its id is refused with the remedy", async () => {
  const group = await led(3);
  const removed = new Watched(group.node(2).replica.members.remove(3));
  await group.untilSettled([removed]);
  group.hub.isolate(3);
  await agree(group, "1 2 -3");
  expect(group.links.removed.get(2)).toEqual([3]);
  expect(group.links.peers.get(2)?.map(({ id }) => id)).toEqual([1]);
  const again = new Watched(group.node(1).replica.members.add({ id: 3, address: "host-3" }));
  await group.untilSettled([again]);
  expect(again.code).toBe("invalid_change");
  expect(again.error.message).toContain("so choose a new one");
});

test("a leader that removes itself says so, and hands over", async () => {
  const group = await led(3);
  const removed = new Watched(group.node(1).replica.members.remove(1));
  await group.untilSettled([removed]);
  expect(show(removed.value)).toBe("2 3 -1");
  await group.until(() => group.node(1).raft.role === "follower");
  group.hub.isolate(1);
  await group.until(() => newestLeader(group) !== undefined);
  await agree(group, "2 3 -1");
});

test("a leader that demotes itself learns from then on", async () => {
  const group = await led(3);
  const demoted = new Watched(group.node(1).replica.members.demote(1));
  await group.untilSettled([demoted]);
  expect(show(demoted.value)).toBe("l1 2 3");
  await group.until(() => (newestLeader(group)?.id ?? 1) !== 1);
  await agree(group, "l1 2 3");
  const promoted = new Watched(group.node(1).replica.members.promote(1));
  await group.untilSettled([promoted]);
  await agree(group, "1 2 3");
});

test("a dead voter is replaced by a new node at its own address, in one change", async () => {
  const group = await led(3);
  group.hub.isolate(3);
  await join(group, 4, "host-3");
  const replaced = new Watched(
    group.node(2).replica.members.replace(3, { id: 4, address: "host-3" }),
  );
  await group.untilSettled([replaced]);
  expect(show(replaced.value)).toBe("1 2 4 -3");
  await agree(group, "1 2 4 -3");
  expect(group.links.removed.get(4)).toEqual([3]);
});

test("a group grows from three to five, and shrinks back to others", async () => {
  const group = await led(3);
  for (const id of [4, 5]) await join(group, id);
  const grown = new Watched(
    group.node(2).replica.members.set({
      voters: [1, 2, 3, { id: 4, address: "host-4" }, { id: 5, address: "host-5" }],
    }),
  );
  await group.untilSettled([grown]);
  await agree(group, "1 2 3 4 5");
  const shrunk = new Watched(group.node(1).replica.members.set({ voters: [5, 4], learners: [3] }));
  await group.untilSettled([shrunk]);
  expect(show(shrunk.value)).toBe("l3 4 5 -1 -2");
  for (const id of [1, 2]) group.hub.isolate(id);
  await agree(group, "l3 4 5 -1 -2");
  await group.until(() => [4, 5].includes(newestLeader(group)?.id ?? 0));
});

test("a member's address and priority change without a change of who votes", async () => {
  const group = await led(3);
  const updated = new Watched(
    group.node(1).replica.members.update({ id: 2, address: "elsewhere", priority: 9 }),
  );
  await group.untilSettled([updated]);
  await group.run(2 * tickMs);
  await agree(group, "1 2 3");
  expect(group.node(3).replica.members.list().members[1]).toMatchObject({
    address: "elsewhere",
    priority: 9,
  });
  expect(group.links.peers.get(3)?.find(({ id }) => id === 2)?.address).toBe("elsewhere");
});

test("asking again for what is so already changes nothing, and is confirmed by an entry", async () => {
  const group = await led(3);
  const before = group.node(1).raft.lastIndex;
  for (const id of [1, 2]) {
    const again = change(group.node(id), { kind: "promote", id: 3 });
    await group.untilSettled([again]);
    expect(show(again.value)).toBe("1 2 3");
  }
  expect(group.node(1).raft.lastIndex).toBe(before + 2);
  // A leader that was deposed and does not know it cannot say how things are.
  group.hub.isolate(1);
  const stale = change(group.node(1), { kind: "promote", id: 3 }, { timeoutMs: 3000 });
  await group.untilSettled([stale]);
  expect(["leadership_lost", "deadline_exceeded"]).toContain(stale.code);
});

test("a change is made only of the configuration that it was meant for", async () => {
  const group = await led(3);
  const { index } = group.node(1).replica.members.list();
  const meant = change(group.node(2), { kind: "demote", id: 3 }, { ifIndex: index });
  await group.untilSettled([meant]);
  const late = change(group.node(2), { kind: "promote", id: 3 }, { ifIndex: index });
  await group.untilSettled([late]);
  expect(late.code).toBe("configuration_changed");
  // Commands do not change it: an older index will do as long as nothing else did.
  group.propose(group.node(1), "a");
  const current = change(group.node(1), { kind: "promote", id: 3 }, { ifIndex: meant.value.index });
  await group.untilSettled([current]);
  expect(show(current.value)).toBe("1 2 3");
});

test("who was removed by a leader that went with it is let go at once, which is no change", async () => {
  const group = await led(4);
  const removed = change(group.node(1), { kind: "remove", id: 1 });
  await group.untilSettled([removed]);
  const startMs = group.clock.now();
  await group.until(() => group.links.removed.get(3)?.includes(1) === true);
  // The time to elect another, and to commit.
  expect(group.clock.now() - startMs).toBeLessThan(900);
  const { index } = removed.value;
  const meant = change(group.node(3), { kind: "demote", id: 4 }, { ifIndex: index });
  await group.untilSettled([meant]);
  expect(show(meant.value)).toBe("2 3 l4 -1");
});

test("a change that waits for a learner does not keep those who have left", async () => {
  const group = await led(3);
  await join(group, 9);
  const added = change(group.node(1), { kind: "add", id: 9, address: "host-9", as: "learner" });
  await group.untilSettled([added]);
  group.links.silence(9);
  // So slow that the next leader is asked before it has committed anything, and could let anybody go.
  for (const id of [2, 3]) group.links.delayMs.set(id, 250);
  const removed = change(group.node(1), { kind: "remove", id: 1 });
  const next = (): Member | undefined =>
    [group.node(2), group.node(3)].find(({ raft }) => raft.role === "leader");
  await group.until(() => next() !== undefined);
  expect(next()?.components.members.membership.table.leaving).toHaveLength(1);
  const promoted = change(next() ?? group.node(2), { kind: "promote", id: 9 });
  await group.until(
    () =>
      group.links.removed.get(2)?.includes(1) === true &&
      group.links.removed.get(3)?.includes(1) === true,
  );
  await group.untilSettled([removed]);
  expect(promoted.isSettled).toBe(false);
  group.links.loses = undefined;
  await group.untilSettled([promoted]);
  expect(show(promoted.value)).toBe("2 3 9 -1");
});

test("one change at a time: another is refused, and settles nothing of the first", async () => {
  const group = await led(3);
  await join(group, 4);
  group.links.delayMs.set(4, 250);
  const first = change(group.node(1), { kind: "add", id: 4, address: "host-4" });
  await group.run(tickMs);
  const second = change(group.node(2), { kind: "remove", id: 3 });
  await group.untilSettled([second]);
  expect(second.code).toBe("change_pending");
  expect(first.isSettled).toBe(false);
  await group.untilSettled([first]);
  expect(show(first.value)).toBe("1 2 3 4");
});

test("a change waits for one that is on its way already, as after another leader", async () => {
  const group = await led(3);
  const leader = group.node(1);
  // As by hand: of the core, and unknown to the operation.
  const [one] = leader.replica.members.plan({ kind: "demote", id: 3 }).steps;
  if (one === undefined) expect.fail("there is a step");
  leader.raft.proposeChange(one.change);
  const next = change(leader, { kind: "demote", id: 2 });
  await group.untilSettled([next]);
  expect(show(next.value)).toBe("1 l2 l3");
});

test("an explicit joint configuration, which nobody leaves, is left by the next change", async () => {
  const group = await led(3);
  const leader = group.node(1);
  const [one] = leader.replica.members.plan({ kind: "demote", id: 3 }).steps;
  if (one === undefined) expect.fail("there is a step");
  leader.raft.proposeChange({ ...one.change, transition: "explicit" });
  await group.run(5 * tickMs);
  expect(show(group.node(2).replica.members.list())).toBe("1 2 o3");
  const next = change(group.node(2), { kind: "promote", id: 3 });
  await group.untilSettled([next]);
  expect(show(next.value)).toBe("1 2 3");
});

test("what cannot be is refused at once, and harms nothing", async () => {
  const group = await led(3);
  const leader = group.node(1);
  const wrong = [
    change(group.node(2), { kind: "remove", id: 9 }),
    change(leader, { kind: "set", voters: [] }),
    change(leader, { kind: "remove", id: 0 }),
    change(leader, { kind: "demote", id: 2 }, { ifIndex: -1 }),
    change(leader, { kind: "demote", id: 2 }, { ifIndex: undefined as never }),
  ];
  await group.untilSettled(wrong);
  expect(wrong.map(({ code }) => code)).toEqual([
    "invalid_change",
    "invalid_change",
    "invalid_argument",
    "invalid_argument",
    "invalid_argument",
  ]);
  expect(() => leader.replica.members.plan({ kind: "remove", id: 9 })).toThrow("invalid_change");
  for (const { memory } of group.nodes) {
    memory.intercept = ({ kind }) => (kind === "write" ? "full" : undefined);
  }
  group.propose(leader, "a");
  await group.until(() => leader.replica.status().state === "full");
  const full = change(leader, { kind: "demote", id: 2 }, { timeoutMs: 500 });
  await group.untilSettled([full]);
  // It waited for a leader that has free space.
  expect(full.code).toBe("unavailable");
  expect(full.error.cause).toMatchObject({ code: "disk_full" });
  expect(group.nodes.map(({ replica }) => show(replica.members.list()))).toEqual([
    "1 2 3",
    "1 2 3",
    "1 2 3",
  ]);
});

test("a frame that arrives twice changes members once", async () => {
  const group = await led(3);
  group.hub.meddle(() => 2);
  const demoted = change(group.node(2), { kind: "demote", id: 3 });
  await group.untilSettled([demoted]);
  expect(show(demoted.value)).toBe("1 2 l3");
});

test("a node that joins by a snapshot knows all members, tombstones and addresses", async () => {
  const group = await led(4, compacting);

  const shrunk = change(group.node(1), { kind: "remove", id: 4 });
  await group.untilSettled([shrunk]);
  group.hub.isolate(4);
  const { raft } = group.node(1);
  await group.done(group.node(1).replica.snapshot());
  const joining = await join(group, 5);
  const added = change(group.node(1), { kind: "add", id: 5, address: "host-5" });
  await group.untilSettled([added]);
  await agree(group, "1 2 3 5 -4");
  expect(raft.snapshot?.index).toBeGreaterThan(0);
  expect(joining.raft.status().firstIndex).toBeGreaterThan(1);
  expect(group.links.removed.get(joining.id)).toEqual([4]);
  expect(joining.replica.members.list().members.map(({ address }) => address)).toEqual([
    "host-1",
    "host-2",
    "host-3",
    "host-5",
  ]);
});

test("the plan is the same on every replica, warns of its leader, and changes nothing", async () => {
  const group = await led(3);
  const before = group.node(1).raft.lastIndex;
  const plans = [1, 2].map((id) => group.node(id).replica.members.plan({ kind: "remove", id: 1 }));
  expect(plans[0]).toEqual(plans[1]);
  expect(plans[0]?.steps[0]?.warnings.map(({ kind }) => kind)).toContain("leader-leaves");
  expect(group.node(1).raft.lastIndex).toBe(before);
});

test("what members say of themselves is recorded at most once a second", async () => {
  const group = await led(3);
  const leader = group.node(1);
  const times: number[] = [];
  for (const address of ["moved-1", "moved-2", "moved-3"]) {
    leader.components.members.onPeerSeen({ id: 2, address, incarnation: incarnationOf(group, 2) });
    await group.until(() => leader.replica.members.list().members[1]?.address === address);
    times.push(group.clock.now());
  }
  const [first = 0, second = 0, third = 0] = times;
  expect(second - first).toBeGreaterThanOrEqual(1000);
  expect(third - second).toBeGreaterThanOrEqual(1000);
});

test("nothing is known of a member's log before it came with it", async () => {
  const group = newCluster(3);
  await group.found([1, 2]);
  const known = group
    .node(2)
    .replica.members.list()
    .members.map(({ incarnation }) => incarnation);
  expect(known).toEqual([incarnationOf(group, 1), incarnationOf(group, 2), undefined]);
});

test("once a change is done, a majority of those who stay knows it", async () => {
  const group = await led(5);
  // What is sent takes longer than a tick: who is not told on purpose does not know yet.
  for (const id of group.ids) group.links.delayMs.set(id, 250);
  const removed = change(group.node(1), { kind: "set", voters: [1, 2, 3] });
  let knowing = 0;
  await group.until(() => {
    const isDone = group.node(1).replica.members.list().removed.length === 2;
    if (isDone && knowing === 0) knowing = knowingOf(group);
    return isDone;
  });
  expect(knowing).toBe(1);
  await group.untilSettled([removed]);
  expect(show(removed.value)).toBe("1 2 3 -4 -5");
  expect(knowingOf(group)).toBeGreaterThanOrEqual(2);
  // Nobody of those who went is needed any more, nor the leader.
  for (const id of [1, 4, 5]) group.hub.isolate(id);
  await group.until(() => [2, 3].some((id) => group.node(id).raft.role === "leader"));
});

/** How many of nodes 1 to 3 know that they alone are members. */
function knowingOf(group: Cluster): number {
  const views = [1, 2, 3].map((id) => group.node(id).replica.members.list());
  return views.filter((view) => show(view) === "1 2 3 -4 -5").length;
}
