import { at } from "@quorate/core";
import type { LoopbackFrame } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { recentRequestCountMax } from "../../src/calls/seen-requests.ts";
import { Cluster, type Member, Watched } from "../cluster.ts";

const many = recentRequestCountMax + 1000;

/** Returns a group that node 1 leads, and the frames that it has sent since node 2 proposed "once". */
async function afterOneCommand() {
  const cluster = await Cluster.ready(3);
  await leadAt(cluster, 1);
  const sent = await recorded(cluster, () => cluster.write(cluster.node(2), "once"));
  return { cluster, sent };
}

async function leadAt(cluster: Cluster, id: number): Promise<void> {
  await cluster.untilLed();
  await cluster.done(cluster.leader.replica.transferLeadership(id));
  await cluster.untilLed();
}

/** Returns all frames that the group sends during `work`. */
async function recorded(cluster: Cluster, work: () => Promise<unknown>): Promise<LoopbackFrame[]> {
  const sent: LoopbackFrame[] = [];
  cluster.hub.meddle((one) => {
    sent.push(one);
    return 1;
  });
  await work();
  cluster.hub.meddle(() => 1);
  return sent;
}

/** Makes more requests than a leader remembers one by one. */
async function requestMany(cluster: Cluster, request: () => Promise<unknown>): Promise<void> {
  for (let count = 0; count < many; count += 500) {
    await cluster.done(Promise.all(Array.from({ length: 500 }, request)));
  }
}

function proposeMany(cluster: Cluster, { replica }: Member): Promise<void> {
  return requestMany(cluster, () => replica.propose("other"));
}

/** Delivers `frames` again, and returns the answers to forwarded commands that this causes. */
async function repeat(cluster: Cluster, frames: readonly LoopbackFrame[]) {
  const sent = await recorded(cluster, () => {
    for (const frame of frames) cluster.links.repeat(frame);
    return cluster.run(1000);
  });
  return sent.filter(({ frame }) => frame.type === "forward-result");
}

function expectAppliedOnce({ nodes }: Cluster): void {
  const counts = nodes.map(
    ({ journal }) => journal.commands.filter((one) => one === "once").length,
  );
  expect(counts).toEqual([1, 1, 1]);
}

async function restart(cluster: Cluster, id: number): Promise<void> {
  await cluster.start(id, await cluster.crash(id));
}

test("a command that is repeated after thousands of others is neither applied nor answered", async () => {
  const { cluster, sent } = await afterOneCommand();
  await proposeMany(cluster, cluster.node(2));
  expect(await repeat(cluster, sent)).toEqual([]);
  expectAppliedOnce(cluster);
  await cluster.close();
});

longTest("an old command is not applied again after its sender has restarted twice", async () => {
  const { cluster, sent } = await afterOneCommand();
  for (let count = 0; count < 2; count++) {
    await restart(cluster, 2);
    await cluster.untilLed();
    await proposeMany(cluster, cluster.node(2));
  }
  await repeat(cluster, sent);
  expectAppliedOnce(cluster);
  await cluster.close();
});

longTest("an old command is not applied again by a leader that was elected again", async () => {
  const { cluster, sent } = await afterOneCommand();
  await proposeMany(cluster, cluster.node(2));
  await leadAt(cluster, 3);
  // A refusal would say that the command was not applied.
  expect(await repeat(cluster, sent)).toEqual([]);
  await leadAt(cluster, 1);
  await repeat(cluster, sent);
  expectAppliedOnce(cluster);
  await cluster.close();
});

test("a command is not applied again by a leader that has restarted", async () => {
  const { cluster, sent } = await afterOneCommand();
  await restart(cluster, 1);
  await leadAt(cluster, 1);
  await repeat(cluster, sent);
  expectAppliedOnce(cluster);
  await cluster.close();
});

test("a new command that reaches a restarted leader in its old term goes to the next leader", async () => {
  const cluster = await Cluster.ready(3, { earlyElections: false });
  const { id } = cluster.leader;
  const follower = at(cluster.followers, 0);
  await restart(cluster, id);
  await cluster.settle();
  expect(follower.raft.leader).toBe(id);
  const call = new Watched(follower.replica.propose("once"));
  await cluster.untilSettled([call]);
  await cluster.run(500);
  expect(call.code).toBe("resolved");
  expectAppliedOnce(cluster);
  await cluster.close();
});

longTest.for<[string, (cluster: Cluster) => Promise<void>]>([
  [
    "thousands of other calls",
    (cluster) => requestMany(cluster, () => cluster.node(2).replica.transferLeadership(1)),
  ],
  ["a restart of the leader", (cluster) => restart(cluster, 1).then(() => leadAt(cluster, 1))],
])("a change of members is not made again if it is repeated after %s", async ([, meanwhile]) => {
  const { cluster } = await afterOneCommand();
  const { members } = cluster.node(2).replica;
  const sent = await recorded(cluster, () => cluster.done(members.demote(3)));
  await cluster.done(members.promote(3));
  await meanwhile(cluster);
  await repeat(cluster, sent);
  expect(cluster.node(1).raft.confState.voters).toEqual([1, 2, 3]);
  await cluster.close();
});
