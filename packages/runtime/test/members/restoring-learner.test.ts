import { at, type NodeId, RaftError } from "@quorate/core";
import type { ChangeOptions, DurableSnapshots } from "@quorate/runtime";
import { expect, test, vi, onTestFinished } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { PeerReports } from "../../src/calls/peer-reports.ts";
import { PeerRequests } from "../../src/calls/peer-requests.ts";
import { Cluster, type ClusterOptions, Watched } from "../cluster.ts";
import { DurableLedger, Ledger } from "../ledger.ts";

/** A group that has compacted its log, so that a new member needs a snapshot. */
async function compacted(
  size: number,
  machineOf: () => Ledger | DurableLedger = () => new Ledger(),
): Promise<Cluster> {
  const cluster = new Cluster(size, { snapshotTailCount: 0, snapshotTailBytes: 0 });
  for (const id of cluster.voters) {
    await cluster.start(id, undefined, { stateMachine: machineOf() });
  }
  await cluster.untilLed();
  await cluster.write(cluster.leader, "first");
  await cluster.run(1500);
  for (const { replica } of cluster.nodes) await cluster.done(replica.snapshot());
  await cluster.run(500);
  return cluster;
}

/** Starts a node that waits to be added. Its restore ends when the returned function is called. */
async function joiner(
  cluster: Cluster,
  id: NodeId,
  options: ClusterOptions = {},
): Promise<(failure?: Error) => void> {
  const stateMachine = new Ledger();
  let end: (failure?: Error) => void = () => {};
  stateMachine.restoring = new Promise((resolve, reject) => {
    end = (failure) => (failure === undefined ? resolve() : reject(failure));
  });
  await cluster.start(id, undefined, { voters: [], join: true, stateMachine, ...options });
  return end;
}

const votersOf = ({ leader }: Cluster): readonly NodeId[] => leader.replica.status().voters;

test.each(["leader", "follower"])(
  "an add on the %s waits for a restore that outlasts its timeout",
  async (role) => {
    const cluster = await compacted(3);
    const end = await joiner(cluster, 4);
    const { replica } = role === "leader" ? cluster.leader : at(cluster.followers, 0);
    const add = new Watched(replica.members.add({ id: 4, address: "" }, { timeoutMs: 3000 }));
    await cluster.run(25_000, 50);
    expect([add.code, votersOf(cluster)]).toEqual(["pending", [1, 2, 3]]);
    expect(cluster.leader.replica.status().memberChange?.waiting).toMatchObject({
      reason: "the state machine of node 4 has not finished restoring its snapshot",
    });
    end();
    await cluster.until(() => add.isSettled);
    expect(add.value.confState.voters).toEqual([1, 2, 3, 4]);
    await cluster.close();
  },
);

longTest(
  "the timeout is also extended if the learner takes no more of the log during its restore",
  async () => {
    const cluster = await compacted(1);
    const { leader } = cluster;
    const add = new Watched(
      leader.replica.members.add({ id: 2, address: "" }, { timeoutMs: 5000 }),
    );
    await cluster.run(1500);
    const end = await joiner(cluster, 2, { unappliedBytesMax: 1 });
    cluster.hub.meddle(() => {
      // The log is always ahead of the learner, so no round of catching up ends at once.
      if (leader.replica.status().last.index < 200) cluster.propose(leader, "more");
      return 1;
    });
    await cluster.run(10_000, 50);
    expect(add.code).toBe("pending");
    end();
    await cluster.until(() => add.isSettled);
    expect(add.code).toBe("resolved");
  },
);

test("an add whose time runs out during the transfer of a snapshot says so", async () => {
  const cluster = await compacted(1);
  await joiner(cluster, 2);
  cluster.hub.meddle(({ frame }) => (frame.type === "snapshot-chunk" ? 0 : 1));
  const add = cluster.leader.replica.members.add({ id: 2, address: "" }, { timeoutMs: 3000 });
  await expect(cluster.done(add)).rejects.toThrow("node 2 is still receiving a snapshot");
});

test("a group of one goes on if the restore of its second member fails", async () => {
  const cluster = await compacted(1);
  const end = await joiner(cluster, 2);
  const { leader } = cluster;
  const add = new Watched(leader.replica.members.add({ id: 2, address: "" }, { timeoutMs: 3000 }));
  await cluster.run(2000);
  end(new Error("no space left"));
  await cluster.until(() => add.isSettled);
  expect(add.code).toBe("catch_up_failed");
  expect(cluster.node(2).replica.status().failure).toContain(
    "while restoring the snapshot at log index",
  );
  expect(await cluster.write(leader, "second")).toBe("second");
  expect((await cluster.done(leader.replica.members.remove(2))).removed).toEqual([2]);
});

test("the removal of a learner displaces the wait for its restore, and another add does not", async () => {
  const cluster = await compacted(1);
  await joiner(cluster, 2);
  const { members } = cluster.leader.replica;
  const add = new Watched(members.add({ id: 2, address: "" }));
  await cluster.run(3000);
  await expect(cluster.done(members.add({ id: 3, address: "" }))).rejects.toThrow("change_pending");
  expect((await cluster.done(members.remove(2))).removed).toEqual([2]);
  expect(add.code).toBe("catch_up_failed");
});

test("a replacement gives its learner a vote, although the old voter is removed during the restore", async () => {
  const cluster = await compacted(3);
  const end = await joiner(cluster, 4);
  const { members } = cluster.leader.replica;
  const { id } = at(cluster.followers, 0);
  const replace = new Watched(members.replace(id, { id: 4, address: "" }));
  await cluster.run(3000);
  await cluster.done(members.remove(id));
  end();
  await cluster.until(() => replace.isSettled);
  expect(replace.value.confState.voters).toEqual([1, 2, 3, 4].filter((each) => each !== id));
});

/** Starts to add node 4 to a group of three, and returns while that node restores. */
async function adding(role: string, options: ChangeOptions = {}, hasIfIndex = true) {
  const cluster = await compacted(3);
  const end = await joiner(cluster, 4);
  const caller = role === "leader" ? cluster.leader : at(cluster.followers, 0);
  const { members } = caller.replica;
  const condition = hasIfIndex && { ifIndex: members.list().index };
  const all = { timeoutMs: 5000, ...condition, ...options };
  const add = new Watched(members.add({ id: 4, address: "" }, all));
  await cluster.run(2000, 50);
  /** Ends the restore after twice the timeout, and returns how the add ends. */
  const finish = async (): Promise<string> => {
    await cluster.run(10_000, 50);
    end();
    await cluster.until(() => add.isSettled);
    return add.code;
  };
  return { cluster, caller, add, finish };
}

longTest("an add waits for a restore that blocks the learner's event loop", async () => {
  const { cluster, finish } = await adding("follower");
  cluster.clockOf(4).block(10_000);
  expect(await finish()).toBe("resolved");
});

test("an add waits for a restore that blocks before the learner has acknowledged its snapshot", async () => {
  const cluster = await compacted(1);
  (await joiner(cluster, 2))();
  const { replica, disk } = cluster.node(2);
  // The acknowledgement waits for a sync, and the restore does not.
  replica.subscribe(({ kind }) => {
    if (kind === "snapshot-received") disk.holdsSyncs = true;
  });
  const { members } = cluster.leader.replica;
  const add = new Watched(members.add({ id: 2, address: "" }, { timeoutMs: 5000 }));
  await cluster.until(() => disk.holdsSyncs);
  cluster.clockOf(2).block(10_000);
  await cluster.run(10_000, 50);
  disk.release();
  await cluster.until(() => add.isSettled);
  expect(add.code).toBe("resolved");
});

test("an add waits for a learner that falls silent between its snapshot and the log", async () => {
  const cluster = await compacted(1);
  (await joiner(cluster, 2))();
  const { replica } = cluster.leader;
  const hasSnapshot = (): boolean =>
    replica.status().progress.some(({ id, matchIndex }) => id === 2 && matchIndex > 0);
  cluster.hub.meddle(() => {
    if (hasSnapshot()) return 0;
    // The log stays ahead of the snapshot.
    cluster.clock.defer(() => void cluster.propose(cluster.leader, "more"));
    return 1;
  });
  const add = new Watched(replica.members.add({ id: 2, address: "" }, { timeoutMs: 5000 }));
  await cluster.run(10_000, 50);
  cluster.hub.meddle(() => 1);
  await cluster.until(() => add.isSettled);
  expect(add.code).toBe("resolved");
});

longTest("an add fails within its timeout once the blocked learner has died", async () => {
  const { cluster, add } = await adding("leader");
  cluster.clockOf(4).block(60_000);
  await cluster.run(8000, 50);
  expect(add.code).toBe("pending");
  cluster.kill(4);
  await cluster.run(5500, 50);
  expect(add.code).toBe("catch_up_failed");
});

longTest(
  "an add waits for a learner that ignores the question, as 0.5.0 may at first",
  async () => {
    const spy = vi.spyOn(PeerReports.prototype, "onCall").mockImplementation(() => {});
    onTestFinished(() => spy.mockRestore());
    const { cluster, finish } = await adding("leader");
    cluster.clock.setTimer(9000, () => spy.mockRestore());
    expect(await finish()).toBe("resolved");
  },
);

longTest.each(["leader", "follower"])(
  "an add on the %s goes on with the next leader",
  async (role) => {
    const { cluster, finish } = await adding(role);
    cluster.clockOf(4).block(10_000);
    if (role === "leader") await cluster.done(cluster.leader.replica.transferLeadership());
    else cluster.kill(cluster.leader.id);
    expect(await finish()).toBe("resolved");
  },
);

test("an add that finds no next leader does not claim that nothing has happened", async () => {
  const { cluster, add, finish } = await adding("leader");
  for (const { id } of cluster.followers) cluster.kill(id);
  expect([await finish(), add.error.outcome]).toEqual(["leadership_lost", "unknown"]);
});

longTest("several calls can wait for the same promotion", async () => {
  const { cluster, finish } = await adding("follower");
  const { members } = cluster.leader.replica;
  const second = members.add({ id: 4, address: "" });
  await cluster.run(2000, 50);
  const others = new Watched(Promise.all([second, members.promote(4)]));
  expect(await finish()).toBe("resolved");
  await cluster.until(() => others.isSettled);
  expect(others.code).toBe("resolved");
});

longTest.each([
  ["goes on", false, "resolved"],
  ["ends if it has an ifIndex", true, "catch_up_failed"],
])("a dead voter is removed during a restore, and the add %s", async (_, hasIfIndex, code) => {
  const { cluster, caller, finish } = await adding("leader", {}, hasIfIndex);
  const { id } = at(cluster.followers, 0);
  cluster.kill(id);
  expect((await cluster.done(caller.replica.members.remove(id))).removed).toEqual([id]);
  expect(await finish()).toBe(code);
});

test.each(["aborts", "dies"])(
  "the leader gives up a forwarded add whose caller %s",
  async (how) => {
    const controller = new AbortController();
    const { cluster, caller } = await adding("follower", { signal: controller.signal });
    if (how === "aborts") controller.abort();
    else cluster.kill(caller.id);
    await cluster.run(how === "aborts" ? 500 : 5500, 50);
    expect(cluster.leader.replica.status().memberChange).toBeUndefined();
  },
);

longTest.each(["leader", "follower"])("a fixed timeout on the %s is not extended", async (role) => {
  const { finish } = await adding(role, { isTimeoutFixed: true });
  expect(await finish()).toBe("catch_up_failed");
});

test("a learner whose apply hangs is not promoted, and does not extend the timeout", async () => {
  const cluster = await Cluster.ready(1);
  await cluster.write(cluster.leader, "first");
  const { journal } = await cluster.start(2, undefined, { voters: [], join: true });
  journal.holdsApplies = true;
  const add = new Watched(
    cluster.leader.replica.members.add({ id: 2, address: "" }, { timeoutMs: 3000 }),
  );
  await cluster.run(3500);
  expect(add.error.message).toMatch(/catch_up_failed.*state machine of node 2 has applied entry/);
  expect(votersOf(cluster)).toEqual([1]);
});

test("a learner that refuses the question, as 0.5.0 does, is promoted once it has the log", async () => {
  const refusal = new RaftError("not_leader", "node 2 is not the leader");
  using spy = vi.spyOn(PeerRequests.prototype, "onResult");
  spy.mockImplementation(function (this: PeerRequests, from, { requestId }) {
    this.settle(from, requestId, refusal);
  });
  const cluster = await compacted(1);
  await joiner(cluster, 2);
  await cluster.done(cluster.leader.replica.members.add({ id: 2, address: "" }));
  expect(votersOf(cluster)).toEqual([1, 2]);
});

longTest.each([
  [35_000, "resolved"],
  [3_600_000, "catch_up_failed"],
])("with a pin of %i ms under writes, an add ends as %s", async (ms, code) => {
  const machines: DurableSnapshots[] = [];
  const cluster = await compacted(3, () => {
    const machine = new DurableLedger();
    machines.push(machine.snapshots);
    return machine;
  });
  const { leader, clock } = cluster;
  const snapshots = at(machines, leader.id - 1);
  const pin = snapshots.pin.bind(snapshots);
  snapshots.pin = () => new Promise<void>((resolve) => clock.setTimer(ms, resolve)).then(pin);
  (await joiner(cluster, 4))();
  const add = new Watched(leader.replica.members.add({ id: 4, address: "" }));
  await cluster.run(1000);
  cluster.propose(leader, "second");
  await cluster.until(() => add.isSettled, 50);
  expect(add.code).toBe(code);
  await cluster.run(5000);
  expect(await cluster.write(cluster.node(4), "third")).toBe("third");
});

test("a durable state machine keeps its replica open until its apply has ended", async () => {
  const machine = new DurableLedger();
  const cluster = await compacted(1, () => machine);
  let end = (): void => {};
  machine.applying = new Promise((resolve) => (end = resolve));
  cluster.propose(cluster.leader, "second");
  await cluster.run(100);
  const closing = new Watched(cluster.leader.replica.close());
  await cluster.run(60_000, 1000);
  expect(closing.code).toBe("pending");
  end();
  await cluster.until(() => closing.isSettled);
});
