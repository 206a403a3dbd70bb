import { confStateOf } from "@quorate/core";
import {
  explain,
  explainIndex,
  type Finding,
  type Network,
  type Receiver,
  type ReplicaStatus,
} from "@quorate/runtime";
import { MemoryDisk } from "@quorate/wal/testing";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { Cluster, type Member } from "../cluster.ts";
import { DurableLedger } from "../ledger.ts";

function found({ replica }: Member): readonly Finding[] {
  return explain(replica.status());
}

function finding(findings: readonly Finding[], code: string): Finding {
  const one = findings.find((each) => each.code === code);
  const all = findings.map((each) => each.code).join(", ");
  return one ?? expect.unreachable(`${code} among ${all}`);
}

/** What becomes of the entry at `index`, as `member` knows. */
function about({ replica }: Member, index: number): Finding {
  return explainIndex(replica.status(), index)[0] ?? expect.unreachable();
}

longTest(
  "an index names who holds it up: one is down, another silent, a third has a slow disk",
  async () => {
    const cluster = await Cluster.ready(5);
    const { leader } = cluster;
    const [down, silent, slow, good] = cluster.followers;
    if (down === undefined || silent === undefined || slow === undefined || good === undefined) {
      return expect.unreachable();
    }
    slow.disk.holdsSyncs = true;
    await cluster.crash(down.id);
    await cluster.run(200);
    cluster.hub.meddle(({ from }) => (from === silent.id ? 0 : 1));
    const call = cluster.propose(leader, "a");
    await cluster.run(3000);
    expect(call.isSettled).toBe(false);
    const { code, message, remedy, peers, index } = about(leader, 3);
    expect([code, index]).toEqual(["index_not_committed", 3]);
    expect(peers).toEqual([down.id, silent.id, slow.id].sort((a, b) => a - b));
    expect(message).toContain(
      "Entry 3 is not committed: 2 of 5 voters have it, and 3 are needed. Held up by: ",
    );
    expect(message).toContain(`node ${down.id}, 1 entry behind, not connected for 3 s: killed`);
    expect(message).toContain(
      `node ${silent.id}, 1 entry behind, connected and last heard from 3 s ago`,
    );
    expect(message).toMatch(
      new RegExp(
        `node ${slow.id}, 1 entry behind, answering but without progress for [23] s: its disk`,
      ),
    );
    expect(remedy).toBe(
      `Start node ${down.id}, or fix the connection. Or: Check node ${silent.id} for a pause, ` +
        `an overload or a slow disk. Or: Check the disk and the state machine of node ${slow.id}. ` +
        "Whatever completes a majority is enough.",
    );
    const findings = found(leader);
    expect(findings.map((each) => [each.code, each.peers])).toEqual([
      ["commit_stalled", peers],
      ["peer_unreachable", [down.id]],
      ["peer_silent", [silent.id]],
      ["peer_stalled", [slow.id]],
    ]);
    expect(findings[0]?.message).toMatch(
      /^Nothing has been committed for [23](\.\d+)? s\. Entry 3 is not/,
    );
    // Others have it, and do not know more: they name whom to ask.
    expect(about(good, 3).peers).toEqual([leader.id]);
    expect(about(good, 3).remedy).toBe(
      `Ask node ${leader.id}, the leader, which knows who has it.`,
    );
    expect(about(good, 9).message).toContain("its log ends with entry 3");
    expect(about(leader, 9).message).toContain("and it is the leader: no entry has that index yet");
    slow.disk.release();
    await cluster.until(() => call.isSettled);
    await cluster.run(500);
    expect(about(leader, 3).code).toBe("index_applied");
    expect(found(leader).map((each) => each.code)).toEqual(["peer_unreachable", "peer_silent"]);
    await cluster.close();
  },
);

test("an entry of an earlier term waits for one of this term, and for both majorities", async () => {
  const cluster = await Cluster.ready(3);
  await cluster.write(cluster.leader, "a");
  const status = cluster.leader.replica.status();
  const match = (index: number): ReplicaStatus["progress"] =>
    status.progress.map((peer) => ({ ...peer, matchIndex: index }));
  // A new leader with entries 2 and 3 of before and its own entry 4, which nobody else has yet.
  const fresh = { ...status, term: 2, last: { term: 2, index: 4 }, persistedIndex: 4 };
  const waiting = { ...fresh, commitIndex: 1, appliedIndex: 1, progress: match(3) };
  const [first] = explainIndex(waiting, 2);
  expect(first?.message).toContain(
    "Entry 2 is not committed: it is of an earlier term, and will be committed with the first entry of " +
      "term 2 (§5.4.2). For entry 4: 1 of 3 voters have it, and 2 are needed.",
  );
  const others = status.progress.map(({ id }) => id);
  const confState = { ...status.confState, voters: [status.id], votersOutgoing: [...others] };
  const [joint] = explainIndex({ ...waiting, confState, progress: match(1) }, 2);
  expect(joint?.message).toContain(
    "1 of 1 incoming voters have it, and 1 are needed; 0 of 2 outgoing voters",
  );
  expect(joint?.peers).toEqual(others);
  const joined = explain({ ...status, confState });
  expect(finding(joined, "joint_configuration").message).toContain("a majority of node");
  await cluster.close();
});

longTest("a leader whose own disk is stuck is named like the others", async () => {
  const cluster = await Cluster.ready(3);
  const { leader } = cluster;
  for (const { disk } of cluster.nodes) disk.holdsSyncs = true;
  cluster.propose(leader, "a");
  await cluster.run(2000);
  expect(finding(found(leader), "disk_slow").message).toMatch(/has lasted 2 s|has lasted 1/);
  await cluster.run(3000);
  const findings = found(leader);
  expect(findings.map(({ code }) => code)).toEqual([
    "disk_stuck",
    "commit_stalled",
    "peer_stalled",
    "peer_stalled",
  ]);
  expect(finding(findings, "commit_stalled").message).toContain(
    `node ${leader.id}, 1 entry behind, its disk is stuck: a write has lasted`,
  );
  expect(finding(findings, "commit_stalled").remedy).toContain(
    `Check the disk of node ${leader.id}.`,
  );
  // The disks of the others are stuck, too.
  expect(finding(findings, "disk_stuck").message).toContain("Nothing can be committed.");
  const status = leader.replica.status();
  const moving = { ...status, strain: { ...status.strain, commitStalledMs: 0 } };
  expect(finding(explain(moving), "disk_stuck").message).toContain("The others commit without it.");
  const alone = { ...moving, confState: confStateOf([leader.id]) };
  expect(finding(explain(alone), "disk_stuck").message).toContain("Nothing can be committed.");
  // If the write only waits for the thread pool, nothing blames this node's disk.
  const starved = explain({ ...status, strain: { ...status.strain, poolWaitMs: 5000 } });
  expect(starved.map(({ code }) => code).slice(0, 2)).toEqual([
    "thread_pool_full",
    "commit_stalled",
  ]);
  expect(finding(starved, "commit_stalled").remedy).toContain("UV_THREADPOOL_SIZE");
  expect(JSON.stringify(starved)).not.toMatch(new RegExp(`its disk is|disk of node ${leader.id}`));
  await cluster.close();
});

test("a snapshot of unknown length that holds an entry up is told as one", async () => {
  const cluster = new Cluster(3, {
    snapshotEveryCount: 5,
    snapshotTailCount: 0,
    snapshotTailBytes: 0,
    snapshotKeepBytesMax: 0,
  });
  for (const id of cluster.voters) {
    await cluster.start(id, new MemoryDisk(), { stateMachine: new DurableLedger() });
  }
  await cluster.untilLed();
  const { leader, followers } = cluster;
  const [slow = expect.unreachable(), down = expect.unreachable()] = followers;
  cluster.hub.isolate(slow.id);
  await cluster.run(2000);
  for (let count = 0; count < 20; count++) await cluster.write(leader, `c${count}`);
  cluster.hub.meddle(({ frame }) => (frame.type === "snapshot-chunk" ? 0 : 1));
  cluster.hub.rejoin(slow.id);
  await cluster.until(() => leader.replica.status().snapshots.sending.length > 0);
  await cluster.crash(down.id);
  const call = cluster.propose(leader, "waits");
  await cluster.run(100);
  expect(call.isSettled).toBe(false);
  const { message } = about(leader, leader.replica.status().last.index);
  expect(message).toContain("being sent a snapshot: 0 of an unknown number of bytes");
  // However long that takes, its disk is not to blame.
  await cluster.run(1500);
  const { message: reason, remedy } = finding(found(leader), "commit_stalled");
  expect(reason).toContain("being sent a snapshot");
  expect(remedy).toBe(`Start node ${down.id}, or fix the connection.`);
  await cluster.close();
});

longTest(
  "a state machine that does not end is named, with the reads that wait for it",
  async () => {
    const cluster = await Cluster.ready(3);
    const { leader } = cluster;
    leader.journal.holdsApplies = true;
    cluster.propose(leader, "a", 60_000);
    await cluster.run(100);
    const read = cluster.ask(leader, { timeoutMs: 60_000 });
    await cluster.run(2500);
    expect(read.isSettled).toBe(false);
    const { message, index } = finding(found(leader), "apply_stalled");
    expect(index).toBe(3);
    expect(message).toMatch(
      /Entry 3 is committed but .* up to 2: its state machine is behind, and has not moved for 2 s/,
    );
    expect(finding(found(leader), "reads_stalled").message).toMatch(
      // The next leader has committed an entry of its own.
      /for 2 s, one of 1 pending read: node \d has applied entries up to 2, but 4 is committed\./,
    );
    expect(about(leader, 3).code).toBe("index_not_applied");
    leader.journal.holdsApplies = false;
    leader.journal.release();
    await cluster.run(100);
    expect(found(leader)).toEqual([]);
    await cluster.close();
  },
);

test("a follower that has just come back is not blamed for the time that it was away", async () => {
  const cluster = await Cluster.ready(3);
  const { leader } = cluster;
  const [away = expect.unreachable()] = cluster.followers;
  cluster.hub.isolate(away.id);
  await cluster.write(leader, "a");
  await cluster.run(10_000);
  away.disk.holdsSyncs = true;
  cluster.hub.rejoin(away.id);
  await cluster.run(500);
  expect(found(leader)).toEqual([]);
  await cluster.run(2500);
  expect(finding(found(leader), "peer_stalled").message).toMatch(/behind for [23]/);
  away.disk.release();
  await cluster.close();
});

test("a follower whose state machine is stuck is behind, and its disk is not blamed", async () => {
  const cluster = await Cluster.ready(3, { unappliedBytesMax: 1000 });
  const { leader } = cluster;
  const [slow = expect.unreachable()] = cluster.followers;
  slow.journal.holdsApplies = true;
  for (let count = 0; count < 30; count++) await cluster.write(leader, ".".repeat(100));
  await cluster.run(3000);
  expect(finding(found(leader), "peer_stalled").remedy).toBe(
    `Check the disk and the state machine of node ${slow.id}: one of them holds it up.`,
  );
  expect(finding(found(slow), "apply_stalled").remedy).toContain("Check the state machine");
  slow.journal.holdsApplies = false;
  slow.journal.release();
  await cluster.close();
});

test("entries that others committed are not applied where the disk does not have them", async () => {
  const cluster = await Cluster.ready(3);
  const [slow] = cluster.followers;
  if (slow === undefined) return expect.unreachable();
  slow.disk.holdsSyncs = true;
  await cluster.write(cluster.leader, "a");
  await cluster.run(2000);
  const { message, remedy } = about(slow, 3);
  expect(message).toContain(
    "the entries after that are not durable there, since they are being written",
  );
  expect(remedy).toBe(`Check the disk of node ${slow.id}.`);
  await cluster.close();
});

test("a full disk says what it refuses, and that it goes on by itself", async () => {
  const cluster = await Cluster.ready(1);
  const { leader } = cluster;
  leader.memory.intercept = ({ kind }) => (kind === "create" ? "full" : undefined);
  while (leader.replica.status().state === "running") {
    cluster.propose(leader, ".".repeat(1000), 60_000);
    await cluster.run(20);
  }
  await cluster.run(3000);
  const full = finding(found(leader), "disk_full");
  expect(full.severity).toBe("error");
  expect(full.message).toMatch(
    /^The disk of node 1 has been full for [23] s, without room for .+: it refuses writes/,
  );
  expect(finding(found(leader), "commit_stalled").message).toContain("its disk is full");
  leader.memory.intercept = () => undefined;
  await cluster.run(2000);
  expect(found(leader)).toEqual([]);
  await cluster.close();
});

test("limits that are reached say why writes are refused", async () => {
  const cluster = await Cluster.ready(3, {
    proposalCountMax: 1,
    unpersistedBytesMax: 10,
    raft: { uncommittedBytesMax: 20 },
  });
  const { leader } = cluster;
  for (const { disk } of cluster.nodes) disk.holdsSyncs = true;
  cluster.propose(leader, "a command of more than twenty bytes");
  await cluster.run(100);
  expect(cluster.propose(leader, "b").isSettled).toBe(false);
  const { message } = finding(found(leader), "writes_busy");
  expect(message.replaceAll(/\d+ bytes/g, "N bytes")).toContain(
    "refuses writes as busy: 1 proposal is pending, which is the limit; N bytes are waiting for the disk, " +
      "more than 10; N bytes are not committed, and the limit is 20.",
  );
  await cluster.close();
});

test("writes are refused before a limit is reached exactly, and that is explained, too", async () => {
  const cluster = await Cluster.ready(3, { raft: { uncommittedBytesMax: 10_000 } });
  const { leader } = cluster;
  for (const { disk } of cluster.nodes) disk.holdsSyncs = true;
  for (let count = 0; count < 70; count++) cluster.propose(leader, ".".repeat(100));
  expect(found(leader).map(({ code }) => code)).not.toContain("writes_busy");
  for (let count = 0; count < 40; count++) cluster.propose(leader, ".".repeat(100));
  const refused = cluster.propose(leader, ".".repeat(100));
  await cluster.run(10);
  expect(refused.code).toBe("busy");
  expect(finding(found(leader), "writes_busy").message).toMatch(
    /refuses writes as busy: 99\d\d bytes are not committed, and the limit is 10000\./,
  );
  await cluster.close();
});

test("a peer that is heard and cannot be reached is told apart from one that is gone", async () => {
  const cluster = new Cluster(3);
  let receiver: Receiver | undefined;
  const inner = cluster.hub.network(1);
  const network: Network = {
    open: (taken, incarnation) => {
      receiver = taken;
      return inner.open(taken, incarnation);
    },
    send: (to, chunks) => to !== 2 && inner.send(to, chunks),
    setPeers: (peers) => inner.setPeers(peers),
    setRemoved: (ids) => inner.setRemoved(ids),
    close: () => inner.close(),
  };
  await cluster.start(1, new MemoryDisk(), { network });
  for (const id of [2, 3]) await cluster.start(id);
  await cluster.run(500);
  receiver?.onDisconnected(2, "reset");
  receiver?.onConnectFailed?.(2, "no route to 10.0.0.2:7001");
  cluster.hub.cut(1, 3);
  await cluster.run(5000);
  const [one] = cluster.nodes;
  if (one === undefined) return expect.unreachable();
  const contact = one.replica.status().peers.find(({ id }) => id === 2);
  expect([contact?.connected, contact?.lostReason]).toEqual([false, "no route to 10.0.0.2:7001"]);
  expect(contact?.heardAgoMs).toBeLessThan(2500);
  const findings = explain({ ...one.replica.status(), leader: 3 });
  expect(finding(findings, "peer_one_way").message).toContain(
    "Node 1 hears from node 2 but cannot send to it",
  );
  expect(finding(findings, "peer_one_way").remedy).toContain("a DNS cache probably still gives");
  expect(finding(findings, "peer_unreachable").peers).toEqual([3]);
  await cluster.close();
});

longTest("what is under way is told: a change that waits, a hand-over, a late loop", async () => {
  const cluster = await Cluster.ready(3);
  const { leader } = cluster;
  const change = leader.replica.members.add({ id: 4, address: "d" });
  await cluster.run(2000);
  const { code, severity, message, peers } = finding(found(leader), "change_under_way");
  expect([code, severity, peers]).toEqual(["change_under_way", "info", [4]]);
  expect(message).toMatch(/changing the members \(add\) for 1 s|\(add\) for 2 s|\(add\) for 19/);
  expect(message).toContain("for node 4 to catch up; in round 1 of 10 node 4 has entry 0 of");
  await cluster.run(40_000);
  expect(finding(found(leader), "change_under_way").severity).toBe("warning");
  await Promise.all([expect(change).rejects.toThrow("catch_up_failed"), cluster.run(30_000)]);

  const [target] = cluster.followers;
  cluster.hub.meddle(() => 0);
  const transfer = leader.replica.transferLeadership(target?.id ?? 0);
  await cluster.run(50);
  expect(finding(found(leader), "transfer_under_way").peers).toEqual([target?.id]);
  cluster.hub.meddle(() => 1);
  await Promise.allSettled([transfer, cluster.run(5000)]);

  cluster.clock.pause(1800);
  await cluster.run(20);
  expect(finding(found(leader), "loop_late").message).toMatch(/was late by up to 1 s a moment ago/);
  await cluster.untilLed();
  await cluster.run(20_000);
  expect(found(leader).map((each) => each.code)).not.toContain("loop_late");
  await cluster.close();
});

test("a replica that has come to an end says so, and nothing else", async () => {
  const cluster = await Cluster.ready(1);
  const { leader } = cluster;
  leader.journal.failure = new Error("out of memory");
  cluster.propose(leader, "a");
  await cluster.run(100);
  expect(found(leader)).toEqual([
    {
      code: "replica_failed",
      severity: "error",
      message:
        "Node 1 stopped by itself: state_machine_failed: out of memory (while applying log index 3).",
      remedy:
        "Fix the cause that this message names, then start node 1 again. It does not restart by itself.",
    },
  ]);
  const status = leader.replica.status();
  const codeOf = (state: ReplicaStatus["state"], failure?: string): string | undefined =>
    explain({ ...status, state, failure })[0]?.code;
  expect(codeOf("closed")).toBe("replica_closed");
  expect(codeOf("removed")).toBe("replica_removed");
  expect(codeOf("failed", "diverged: the states differ")).toBe("state_diverged");
  await cluster.close();
});

test("states that differ are an error, unless a majority agrees with this node", async () => {
  const cluster = await Cluster.ready(3);
  const status = cluster.leader.replica.status();
  const [one = 0, two = 0] = cluster.followers.map(({ id }) => id);
  const digest = { index: 8, term: 1, digest: "0f", agree: [], differ: [one], unknown: [two] };
  const [alone] = explain({ ...status, digest });
  expect([alone?.code, alone?.severity, alone?.peers]).toEqual(["states_differ", "error", [one]]);
  expect(alone?.remedy).toContain("It is not known which state is right");
  // The third may agree with either of them, so none must be given up yet.
  expect(alone?.remedy).toContain(`node ${two} may decide it: replace no node before that`);
  const [split] = explain({ ...status, digest: { ...digest, differ: [one, two], unknown: [] } });
  expect(split?.remedy).toContain("compare them, keep one, and replace the others");
  const [right] = explain({ ...status, digest: { ...digest, agree: [two], unknown: [] } });
  expect([right?.severity, right?.index]).toEqual(["warning", 8]);
  expect(right?.message).toContain(`that of node ${status.id} and node ${two}, as of entry 8`);
  expect(explain({ ...status, digest: { ...digest, differ: [] } })).toEqual([]);
  await cluster.close();
});
