import { confStateOf } from "@quorate/core";
import { openWal } from "@quorate/wal";
import { MemoryDisk } from "@quorate/wal/testing";
import { decodeMembers, encodeMembers } from "@quorate/wire";
import { expect, test } from "vitest";
import { explain, explainGroup, type GroupReport } from "@quorate/runtime";
import { Cluster, type Member, Watched } from "../cluster.ts";
import { bytesOf } from "../journal.ts";
import { LastCommand } from "../last-command.ts";

/** The texts of `count` writes that `member` had acknowledged. */
async function write(cluster: Cluster, member: Member, count: number): Promise<string[]> {
  const texts = Array.from({ length: count }, (_, number) => `${member.id}-${number}`);
  for (const text of texts) await cluster.write(member, text);
  return texts;
}

function isLed(cluster: Cluster): boolean {
  return cluster.nodes.some(({ replica }) => replica.status().role === "leader");
}

function reportOf({ replica }: Member): GroupReport {
  const status = replica.status();
  return { kind: "reached", endpoint: "", status: { ...status, findings: explain(status) } };
}

async function started(cluster: Cluster, ids: readonly number[]): Promise<void> {
  for (const id of ids) await cluster.start(id);
  await cluster.untilLed();
}

/** Cuts off a follower when the first leader is elected, before it hears anything from that leader. */
async function cutOffAtElection(cluster: Cluster): Promise<Member> {
  let cutOff: Member | undefined;
  for (const { id, replica } of cluster.nodes) {
    replica.subscribe((event) => {
      if (event.kind !== "role-changed" || event.role !== "leader" || cutOff !== undefined) return;
      const follower = cluster.nodes.findLast((member) => member.id !== id);
      cutOff = follower;
      if (follower !== undefined) cluster.clock.defer(() => cluster.hub.isolate(follower.id));
    });
  }
  await cluster.until(() => cutOff !== undefined);
  if (cutOff === undefined) expect.fail("there is a follower");
  return cutOff;
}

test("a founder that is cut off right after the election still knows who lost its disk", async () => {
  const cluster = new Cluster(3);
  for (const id of cluster.voters) await cluster.start(id);
  const cutOff = await cutOffAtElection(cluster);
  expect(cutOff.replica.status()).toMatchObject({ term: 1, last: { index: 0 } });
  const { leader } = cluster;
  const other = cluster.nodes.find(({ id }) => id !== leader.id && id !== cutOff.id);
  if (other === undefined) expect.fail("there are two followers");
  const texts = await write(cluster, leader, 20);
  const disks = new Map<number, MemoryDisk>();
  for (const { id } of cluster.nodes) disks.set(id, await cluster.crash(id));
  for (const { id } of [leader, other]) cluster.hub.join(cutOff.id, id);

  await cluster.start(other.id);
  await cluster.start(cutOff.id, disks.get(cutOff.id));
  await cluster.run(30_000);
  expect(isLed(cluster)).toBe(false);
  const back = await cluster.start(leader.id, disks.get(leader.id));
  await cluster.until(() => isLed(cluster));
  expect(await cluster.read(back)).toEqual(texts);
  await cluster.close();
});

/** The disk of node `id` of a group of three that begins with the state `word`, as from a backup. */
async function restoredDisk(id: number, word: string): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const { wal, snapshots } = await openWal(disk, {
    identity: { clusterId: "test", nodeId: id },
    incarnation: new Uint8Array(16).fill(id),
    segmentBytes: 16 * 1024,
  });
  const writer = await snapshots.create({
    snapshot: { term: 4, index: 50, confState: confStateOf([1, 2, 3]) },
    members: new Uint8Array(0),
    id: new Uint8Array(16).fill(9),
    external: false,
  });
  await writer.write(bytesOf(word));
  await writer.commit();
  await snapshots.close();
  await wal.close();
  return disk;
}

test("founders that begin with a backup know who lost its disk, too", async () => {
  const cluster = new Cluster(3);
  const start = (id: number, disk?: MemoryDisk): Promise<Member> =>
    cluster.start(id, disk, { stateMachine: new LastCommand() });
  for (const id of cluster.voters) await start(id, await restoredDisk(id, "saved"));
  const cutOff = await cutOffAtElection(cluster);
  const { leader } = cluster;
  const other = cluster.nodes.find(({ id }) => id !== leader.id && id !== cutOff.id);
  if (other === undefined) expect.fail("there are two followers");
  await cluster.write(leader, "acknowledged");
  const disks = new Map<number, MemoryDisk>();
  for (const { id } of cluster.nodes) disks.set(id, await cluster.crash(id));
  for (const { id } of [leader, other]) cluster.hub.join(cutOff.id, id);

  await start(other.id);
  const behind = await start(cutOff.id, disks.get(cutOff.id));
  await cluster.run(30_000);
  expect(isLed(cluster)).toBe(false);
  expect(await cluster.read(behind, { consistency: "local" })).toEqual(["saved"]);
  await start(leader.id, disks.get(leader.id));
  await cluster.until(() => isLed(cluster));
  expect(await cluster.read(behind)).toEqual(["acknowledged"]);
  await cluster.close();
});

test("founders begin with a backup although their disks have no room for a copy of it", async () => {
  const cluster = new Cluster(3);
  for (const id of cluster.voters) {
    const disk = await restoredDisk(id, "s".repeat(300_000));
    disk.capacityBytes = 500_000;
    await cluster.start(id, disk, { stateMachine: new LastCommand() });
  }
  await cluster.untilLed();
  await cluster.run(5000);
  expect(await cluster.write(cluster.leader, "a")).toBe("a");
  await cluster.close();
});

test("the log of a late founder is recorded as soon as the change before it is over", async () => {
  const cluster = new Cluster(5);
  await started(cluster, [1, 2, 3]);
  await cluster.write(cluster.leader, "a");
  const { disk, replica } = cluster.leader;
  disk.holdsSyncs = true;
  for (const id of [4, 5]) {
    await cluster.start(id);
    await cluster.run(20);
  }
  disk.release();
  await cluster.run(20);
  const known = replica.members.list().members.filter((member) => member.incarnation !== undefined);
  expect(known.map(({ id }) => id)).toEqual(cluster.voters);
  await cluster.close();
});

test("a founder killed before it wrote down the others does so before its next promise", async () => {
  const cluster = new Cluster(3);
  await cluster.start(1);
  const { memory } = await cluster.start(3);
  memory.intercept = ({ name }) => (name.includes("snap") ? "kill-before" : undefined);
  await cluster.run(5000);
  expect(isLed(cluster)).toBe(false);
  const disk = await cluster.crash(3);

  await cluster.start(2);
  // It is never the first to campaign.
  await cluster.start(3, disk, { raft: { electionTimeoutTicks: 100 } });
  expect(cluster.node(3).replica.status().term).toBeGreaterThan(0);
  const cutOff = await cutOffAtElection(cluster);
  expect(cutOff.id).toBe(3);
  const { replica } = cutOff;
  expect(replica.status().last.index).toBe(0);
  const known = replica.members.list().members.filter((member) => member.incarnation !== undefined);
  expect(known.map(({ id }) => id)).toEqual([1, 2, 3]);
  await cluster.close();
});

test("no command is in the log before the founders are", async () => {
  const cluster = new Cluster(3);
  for (const id of cluster.voters) await cluster.start(id);
  const calls = cluster.nodes.map((member) => cluster.propose(member, "a"));
  await cluster.until(() => calls.every((call) => call.isSettled));
  const { leader } = cluster;
  const { members } = leader.replica.members.list();
  expect(members.every(({ incarnation }) => incarnation !== undefined)).toBe(true);
  const { origin, confIndex } = leader.replica.status();
  expect(origin?.founders).toEqual([1, 2, 3]);
  expect(Math.min(...calls.map((call) => call.value.index))).toBeGreaterThan(confIndex);
  await cluster.close();
});

test("two groups that began apart never become one", async () => {
  const cluster = new Cluster(3);
  const alone = await cluster.start(1, new MemoryDisk(), { voters: [1] });
  await cluster.until(() => isLed(cluster));
  const old = await write(cluster, alone, 5);
  const disk = await cluster.crash(1);

  await started(cluster, [2, 3]);
  const texts = await write(cluster, cluster.leader, 30);
  const back = await cluster.start(1, disk);
  await cluster.run(20_000);
  expect(await cluster.read(back)).toEqual(old);
  expect(await cluster.read(cluster.node(2))).toEqual(texts);
  expect(back.replica.status().term).toBeLessThan(5);
  const findings = explainGroup(cluster.nodes.map(reportOf));
  expect(findings.map(({ code }) => code)).toEqual(["different_groups"]);
  expect(findings[0]?.message).toBe(
    "The nodes belong to 2 groups that only have the same name: node 1 to one that node 1 began alone, " +
      "nodes 2, 3 to one that nodes 1, 2 and 3 began.",
  );
  await cluster.close();
});

test("a node that has the data of an earlier group survives its removal from the new one", async () => {
  const cluster = new Cluster(3);
  await started(cluster, [1, 2, 3]);
  const texts = await write(cluster, cluster.leader, 3);
  await cluster.write(cluster.leader, "last");
  const disk = await cluster.crash(1);
  for (const id of [2, 3]) await cluster.crash(id);
  await started(cluster, [2, 3]);
  const kept = await cluster.start(1, disk);
  const { replica } = cluster.node(2);
  await cluster.until(() => replica.status().apart.length === 1);

  const removal = new Watched(replica.members.remove(1));
  await cluster.until(() => removal.isSettled);
  await cluster.run(20_000);
  expect(removal.code).toBe("resolved");
  expect(replica.status().apart).toEqual([]);
  expect(kept.replica.status().state).toBe("running");
  expect(kept.journal.commands).toEqual(texts);
  await cluster.close();
});

test("a founder that is alone says first that this may be a first start, and then what to do if it is not", async () => {
  const cluster = new Cluster(3);
  await cluster.start(1);
  await cluster.run(12_000);
  const [finding] = explain(cluster.node(1).replica.status());
  expect(finding?.code).toBe("no_majority");
  expect(finding?.message).toMatch(/^Node 1 has no data, so this may be the first start/);
  expect(finding?.remedy).toMatch(
    /^At a first start, .* is its volume mounted\? .*quorate recover/,
  );
  await cluster.close();
});

test("a founder that has lost its disk speaks of no first start once a peer has refused it", async () => {
  const cluster = new Cluster(3);
  await cluster.found();
  for (const id of [2, 3]) await cluster.crash(id);
  await cluster.start(2);
  await cluster.run(12_000);
  const status = cluster.node(2).replica.status();
  // A peer whose log records no origin only says that it knows another log.
  const lostReason = "wrong_identity: node 2 has a different log from the one it had before";
  const refused = {
    ...status,
    apart: [],
    peers: status.peers.map((peer) => ({ ...peer, lostReason })),
  };
  expect(explain(status)[0]?.remedy).toMatch(/^If node 2 had data before, find it/);
  for (const findings of [explain(status), explain(refused)]) {
    expect(findings.map(({ code }) => code)).toContain("no_majority");
    expect(JSON.stringify(findings)).not.toContain("first start");
  }
  await cluster.close();
});

test("founders with empty disks begin nothing while one of them has the group's data", async () => {
  const cluster = new Cluster(3);
  await started(cluster, [1, 2, 3]);
  const texts = await write(cluster, cluster.leader, 3);
  // That they are committed is written down with the next one.
  await cluster.write(cluster.leader, "last");
  const disk = await cluster.crash(1);
  for (const id of [2, 3]) await cluster.crash(id);

  const kept = await cluster.start(1, disk);
  for (const id of [2, 3]) await cluster.start(id);
  await cluster.run(30_000);
  expect(isLed(cluster)).toBe(false);
  expect(kept.journal.commands).toEqual(texts);
  const [first, ...others] = explain(cluster.node(2).replica.status());
  expect(first).toMatchObject({ code: "different_groups", peers: [1] });
  expect(others).toEqual([]);
  expect(first?.remedy).toContain("replacing members cannot help: use quorate recover.");
  expect(first?.message).toContain("Node 2 has no data, and node 1 already belongs to a group");
  expect(first?.remedy).toContain(
    "is its volume mounted? If it is lost, replace node 2 by one with a new id.",
  );
  const all = explainGroup(cluster.nodes.map(reportOf));
  expect(all.filter(({ remedy }) => /replace node 1|replace it/.test(remedy))).toEqual([]);
  await cluster.close();
});

test("founders with empty disks that began anew do not take over the one that has the data", async () => {
  const cluster = new Cluster(3);
  await started(cluster, [1, 2, 3]);
  const texts = await write(cluster, cluster.leader, 3);
  // That they are committed is written down with the next one.
  await cluster.write(cluster.leader, "last");
  const disk = await cluster.crash(1);
  for (const id of [2, 3]) await cluster.crash(id);

  await started(cluster, [2, 3]);
  await write(cluster, cluster.leader, 30);
  const kept = await cluster.start(1, disk);
  await cluster.run(20_000);
  expect(kept.journal.commands).toEqual(texts);
  expect(kept.replica.status().state).toBe("running");
  for (const { replica } of cluster.nodes) {
    const [first] = explain(replica.status());
    expect(first?.code).toBe("different_groups");
    expect(first?.remedy).toContain("Replace nothing before you know which group has the data");
  }
  await cluster.close();
});

test.each([
  ["", {}],
  [", also if it owes a lease at first", { leaseReads: true }],
  [", also without pre-votes", { preVote: false }],
])("a founder that starts late takes part, whoever is left by then%s", async (_, raft) => {
  const cluster = new Cluster(3, { raft });
  await started(cluster, [1, 2]);
  const texts = await write(cluster, cluster.leader, 3);
  await cluster.crash(cluster.leader.id);
  await cluster.start(3);
  await cluster.untilLed();
  expect(await cluster.read(cluster.node(3))).toEqual(texts);
  await cluster.close();
});

test("a node that was taken for a founder by mistake is no obstacle once that is corrected", async () => {
  const cluster = new Cluster(3);
  await cluster.start(1);
  await cluster.start(2);
  cluster.hub.kill(2);
  await cluster.crash(2);
  await cluster.start(2);
  await cluster.start(3);
  await cluster.untilLed();
  await cluster.until(() => cluster.nodes.every(({ replica }) => replica.status().commitIndex > 1));
  await cluster.close();
});

test("a follower learns where its group began although an earlier version took its snapshot", async () => {
  const cluster = new Cluster(3);
  const start = (id: number, disk?: MemoryDisk): Promise<Member> =>
    cluster.start(id, disk, { stateMachine: new LastCommand() });
  for (const id of cluster.voters) await start(id);
  await cluster.run(5000);
  const [follower] = cluster.followers;
  if (follower === undefined) expect.fail("there is a follower");
  const taken = new Watched(follower.replica.snapshot());
  await cluster.until(() => taken.isSettled);
  const disk = await cluster.crash(follower.id);

  const identity = { clusterId: "test", nodeId: follower.id };
  const options = { identity, incarnation: new Uint8Array(16), segmentBytes: 16 * 1024 };
  const { wal, snapshots } = await openWal(disk, options);
  const { newest } = snapshots;
  if (newest === undefined) expect.fail("there is a snapshot");
  const members = encodeMembers({ ...decodeMembers(newest.members), origin: undefined });
  await (await snapshots.create({ ...newest, members })).commit();
  await snapshots.close();
  await wal.close();

  const { replica } = await start(follower.id, disk);
  expect(replica.status().origin).toBeUndefined();
  await cluster.run(200);
  expect(replica.status().origin).toEqual(cluster.leader.replica.status().origin);
  await cluster.close();
});
