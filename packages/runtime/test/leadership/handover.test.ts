import { at } from "@quorate/core";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { FlightReplay } from "../../src/flight/replay.ts";
import { Cluster, type Member, Watched } from "../cluster.ts";

/** A group, with the follower that the leader would choose among equals, and the other one. */
async function newGroup(): Promise<{
  cluster: Cluster;
  leader: Member;
  first: Member;
  second: Member;
}> {
  const cluster = await Cluster.ready(3, { handOverTimeoutMs: 1000, flightRecorderBytes: 65_536 });
  const { leader, followers } = cluster;
  return { cluster, leader, first: at(followers, 0), second: at(followers, 1) };
}

const leads = ({ replica }: Member): boolean => replica.status().role === "leader";

test("a leader that shuts down passes over a follower that is behind in applying", async () => {
  const { cluster, leader, first, second } = await newGroup();
  first.journal.holdsApplies = true;
  await cluster.write(leader, "a");
  await cluster.run(500);
  await cluster.stop(leader.id);
  expect(leads(second)).toBe(true);
});

test("a leader that shuts down serves commands while it waits for a follower that hangs", async () => {
  const { cluster, leader, first, second } = await newGroup();
  cluster.clockOf(first.id).pause();
  const closed = new Watched(leader.replica.close());
  const write = cluster.propose(second, "a");
  await cluster.run(100);
  expect(write.code).toBe("resolved");
  await cluster.within(300, () => closed.isSettled);
  expect(leads(second)).toBe(true);
});

test("a command that the leader gets during a transfer waits for the next leader", async () => {
  const { cluster, leader, first } = await newGroup();
  const resume = cluster.clockOf(first.id).pause();
  const transfer = new Watched(leader.replica.transferLeadership(first.id));
  await cluster.until(() => leader.replica.status().transferTarget === first.id);
  const write = cluster.propose(leader, "a");
  await cluster.run(100);
  expect(write.code).toBe("pending");
  resume();
  await cluster.until(() => write.isSettled && transfer.isSettled);
  expect([write.code, transfer.value]).toEqual(["resolved", first.id]);
});

test("the next voter is asked if the successor falls silent after its report", async () => {
  const { cluster, leader, first, second } = await newGroup();
  cluster.hub.meddle(({ to }) =>
    Number(to !== first.id || leader.replica.status().lastHandover === undefined),
  );
  const transfer = new Watched(leader.replica.transferLeadership());
  await cluster.run(100);
  expect(leader.replica.status().transferTarget).toBe(first.id);
  await cluster.within(500, () => transfer.isSettled);
  expect(transfer.value).toBe(second.id);
  const replay = new FlightReplay(leader.replica.flightRecord() ?? new Uint8Array(0));
  const inputs: string[] = [];
  for (let step = replay.next(); step !== undefined; step = replay.next()) inputs.push(step.input);
  expect(inputs).toContain("abandon-transfer");
});

test("the next voter is asked if the successor answers at first, and hangs before it campaigns", async () => {
  const { cluster, leader, first, second } = await newGroup();
  cluster.hub.meddle(({ to, frame }) => Number(to !== first.id || frame.type !== "raft"));
  const transfer = new Watched(leader.replica.transferLeadership());
  await cluster.run(100);
  expect(leader.replica.status().transferTarget).toBe(first.id);
  cluster.clockOf(first.id).pause();
  await cluster.within(600, () => transfer.isSettled);
  expect(transfer.value).toBe(second.id);
});

test("a leader that is removed passes over a follower that is behind in applying", async () => {
  const cluster = await Cluster.ready(4);
  const { leader, followers } = cluster;
  at(followers, 0).journal.holdsApplies = true;
  await cluster.write(leader, "a");
  await cluster.run(3000);
  await cluster.done(leader.replica.members.demote(leader.id));
  await cluster.run(200);
  expect(followers.slice(1).some(leads)).toBe(true);
});

longTest("the voter that reaches both ends of a cut link takes over, and stays", async () => {
  const { cluster, leader, first, second } = await newGroup();
  await cluster.done(leader.replica.members.update({ id: leader.id, priority: 5 }));
  const { term } = leader.replica.status();
  cluster.hub.cut(leader.id, first.id);
  await cluster.within(5000, () => leads(second));
  expect(await cluster.write(first, "a")).toBe("1:a");
  await cluster.run(40_000, 100);
  expect(second.replica.status().term).toBe(term + 1);
  cluster.hub.join(leader.id, first.id);
  await cluster.within(5000, () => leads(leader));
});

longTest("a sound group asks no questions", async () => {
  const { cluster, first } = await newGroup();
  const types = new Set<string>();
  cluster.hub.meddle(({ frame }) => {
    types.add(frame.type);
    return 1;
  });
  for (let count = 0; count < 100; count++) {
    await cluster.write(first, "a");
    await cluster.run(200, 10);
  }
  expect([...types].sort()).toEqual(["forward", "forward-result", "raft"]);
});

test("a leader that shuts down during a transfer to a voter that hangs asks another", async () => {
  const { cluster, leader, first, second } = await newGroup();
  cluster.clockOf(first.id).pause();
  const transfer = new Watched(leader.replica.transferLeadership(first.id));
  await cluster.settle();
  await cluster.stop(leader.id);
  expect(transfer.value).toBe(second.id);
});

test("the next voter is asked if the successor answers, but does not store the log", async () => {
  const { cluster, leader, first, second } = await newGroup();
  first.disk.holdsSyncs = true;
  second.disk.holdsSyncs = true;
  cluster.propose(leader, "a");
  const transfer = new Watched(leader.replica.transferLeadership());
  await cluster.until(() => leader.replica.status().transferTarget === first.id);
  second.disk.release();
  await cluster.within(600, () => transfer.isSettled);
  expect(transfer.value).toBe(second.id);
});

longTest("a group stops asking soon after its last slow writes", async () => {
  const { cluster, leader } = await newGroup();
  await cluster.run(5000, 25);
  for (let count = 0; count < 5; count++) {
    for (const { disk } of cluster.nodes) disk.holdsSyncs = true;
    cluster.propose(leader, "a");
    await cluster.run(200, 10);
    for (const { disk } of cluster.nodes) {
      disk.release();
      await cluster.run(10, 10);
    }
  }
  let callCount = 0;
  cluster.hub.meddle(({ frame }) => {
    if (frame.type === "call") callCount++;
    return 1;
  });
  await cluster.run(40_000, 25);
  expect(callCount).toBeGreaterThan(0);
  callCount = 0;
  await cluster.run(30_000, 25);
  expect(callCount).toBe(0);
});
