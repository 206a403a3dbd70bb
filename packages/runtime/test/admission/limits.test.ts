import { explain } from "@quorate/runtime";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { Cluster, type Member, Watched } from "../cluster.ts";

function followerOf(cluster: Cluster): Member {
  const [follower] = cluster.followers;
  if (follower === undefined) throw new Error("there are followers");
  return follower;
}

test("beyond proposalCountMax a command is refused as busy, and taken again later", async () => {
  const cluster = await Cluster.ready(1, { proposalCountMax: 2 });
  const calls = ["a", "b", "c"].map((text) => cluster.propose(cluster.leader, text));
  await cluster.until(() => calls.every(({ isSettled }) => isSettled));
  expect(calls.map(({ code }) => code)).toEqual(["resolved", "resolved", "busy"]);
  expect(await cluster.write(cluster.leader, "d")).toBe("3:d");
  await cluster.close();
});

test("forwarded commands count for the limit of the leader", async () => {
  const cluster = await Cluster.ready(3, { proposalCountMax: 2 });
  for (const { disk } of cluster.nodes) disk.holdsSyncs = true;
  const calls = ["a", "b"].map((text) => cluster.propose(cluster.leader, text));
  const forwarded = cluster.propose(followerOf(cluster), "c");
  await cluster.settle();
  expect(forwarded.code).toBe("busy");
  expect(forwarded.error.outcome).toBe("not-applied");
  for (const { disk } of cluster.nodes) disk.release();
  await cluster.until(() => calls.every(({ isSettled }) => isSettled));
  await cluster.close();
});

test("beyond proposalBytesMax a command is refused, but a single one never", async () => {
  const cluster = await Cluster.ready(1, { proposalBytesMax: 10 });
  const large = cluster.propose(cluster.leader, ".".repeat(20));
  const second = cluster.propose(cluster.leader, "b");
  await cluster.until(() => large.isSettled && second.isSettled);
  expect([large.code, second.code]).toEqual(["resolved", "busy"]);
  const calls = ["12345", "67890", "!"].map((text) => cluster.propose(cluster.leader, text));
  await cluster.until(() => calls.every(({ isSettled }) => isSettled));
  expect(calls.map(({ code }) => code)).toEqual(["resolved", "resolved", "busy"]);
  await cluster.close();
});

test("a replica that refuses commands for the bytes that are pending says so", async () => {
  const cluster = await Cluster.ready(3, { proposalBytesMax: 1000 });
  const follower = followerOf(cluster);
  for (const { disk } of cluster.nodes) disk.holdsSyncs = true;
  const calls = Array.from({ length: 11 }, () => cluster.propose(follower, ".".repeat(99)));
  await cluster.settle();
  expect(calls.at(-1)?.code).toBe("busy");
  const busy = explain(follower.replica.status()).find(({ code }) => code === "writes_busy");
  expect(busy?.message).toContain("990 bytes of proposals are pending, and the limit is 1000");
  for (const { disk } of cluster.nodes) disk.release();
  await cluster.until(() => calls.every(({ isSettled }) => isSettled));
  expect(follower.replica.status().proposalBytes).toBe(0);
  await cluster.close();
});

test("a command beyond commandBytesMax is too large on every replica", async () => {
  const cluster = await Cluster.ready(3, { raft: { commandBytesMax: 10 } });
  for (const member of [cluster.leader, followerOf(cluster)]) {
    const call = cluster.propose(member, ".".repeat(11));
    await cluster.settle();
    expect(call.code).toBe("too_large");
    expect(await cluster.write(member, "0123456789")).toMatch(/:0123456789$/);
  }
  await cluster.close();
});

test("beyond readCountMax a read is refused as busy, and taken again later", async () => {
  const cluster = await Cluster.ready(1, { readCountMax: 2 });
  const reads = [1, 2, 3].map(() => cluster.ask(cluster.leader));
  await cluster.until(() => reads.every(({ isSettled }) => isSettled));
  expect(reads.map(({ code }) => code)).toEqual(["resolved", "resolved", "busy"]);
  expect(await cluster.read(cluster.leader)).toEqual([]);
  await cluster.close();
});

test("a leader whose disk is behind by unpersistedBytesMax refuses commands as busy", async () => {
  const cluster = await Cluster.ready(1, { unpersistedBytesMax: 1000 });
  const { disk } = cluster.leader;
  disk.holdsSyncs = true;
  const calls = [cluster.propose(cluster.leader, ".".repeat(1000))];
  await cluster.settle();
  const refused = cluster.propose(cluster.leader, "b");
  await cluster.settle();
  expect(refused.code).toBe("busy");
  disk.release();
  await cluster.until(() => calls.every(({ isSettled }) => isSettled));
  expect(await cluster.write(cluster.leader, "c")).toBe("2:c");
  await cluster.close();
});

longTest(
  "a follower whose disk is behind drops appends, stays bounded, and catches up",
  async () => {
    const unpersistedBytesMax = 20_000;
    const cluster = await Cluster.ready(3, { segmentBytes: 512 * 1024 });
    const { id } = followerOf(cluster);
    const memory = await cluster.crash(id);
    const slow = await cluster.start(id, memory, { unpersistedBytesMax });
    await cluster.untilLed();
    slow.disk.holdsSyncs = true;
    for (let n = 0; n < 100; n++) {
      await cluster.write(cluster.leader, `${n}`.padEnd(1000, "."));
      // One more append may be taken when the limit is not reached yet.
      expect(slow.replica.status().unpersistedBytes).toBeLessThan(unpersistedBytesMax + 2000);
    }
    expect(slow.replica.status().unpersistedBytes).toBeGreaterThan(unpersistedBytesMax / 2);
    slow.disk.release();
    await cluster.until(() => slow.journal.commands.length === 100);
    await cluster.close();
  },
);

test("a leader whose state machine is behind by unappliedBytesMax refuses commands as busy", async () => {
  const cluster = await Cluster.ready(1, { unappliedBytesMax: 3000, raft: { applyBytesMax: 100 } });
  const { journal } = cluster.leader;
  journal.holdsApplies = true;
  const codes: string[] = [];
  for (let n = 0; n < 10; n++) {
    // Nobody waits for the commands any more, and they are to be applied all the same.
    const call = cluster.propose(cluster.leader, `${n}`.padEnd(1000, "."), 10);
    await cluster.until(() => call.isSettled);
    codes.push(call.code);
  }
  expect(codes.slice(0, 2)).toEqual(["deadline_exceeded", "deadline_exceeded"]);
  expect(codes.slice(4)).toEqual(Array.from({ length: 6 }, () => "busy"));
  journal.holdsApplies = false;
  journal.release();
  await cluster.until(() => cluster.leader.replica.status().unappliedBytes === 0);
  expect(await cluster.write(cluster.leader, "later")).toMatch(/:later$/);
  await cluster.close();
});

test("a leader takes the next command as soon as what waited for its state machine is applied", async () => {
  const cluster = await Cluster.ready(1, { unappliedBytesMax: 3000 });
  const { replica } = cluster.leader;
  const command = new Uint8Array(1000);
  const both = async (): Promise<unknown> => {
    await replica.propose(command);
    return await replica.propose(command);
  };
  const calls = Array.from({ length: 4 }, () => new Watched(both()));
  await cluster.until(() => calls.every(({ isSettled }) => isSettled));
  expect(calls.map(({ code }) => code)).toEqual(Array.from({ length: 4 }, () => "resolved"));
  await cluster.close();
});

test("a follower whose state machine is behind drops appends, stays bounded, and catches up", async () => {
  const unappliedBytesMax = 20_000;
  const cluster = await Cluster.ready(3, { unappliedBytesMax, raft: { applyBytesMax: 100 } });
  const slow = followerOf(cluster);
  slow.journal.holdsApplies = true;
  for (let n = 0; n < 100; n++) await cluster.write(cluster.leader, `${n}`.padEnd(1000, "."));
  const { last, appliedIndex, unappliedBytes } = slow.replica.status();
  expect(last.index - appliedIndex).toBeLessThan(30);
  expect(unappliedBytes).toBeGreaterThan(unappliedBytesMax);
  slow.journal.holdsApplies = false;
  slow.journal.release();
  await cluster.until(() => slow.journal.commands.length === 100);
  await cluster.close();
});

test("an apply that ends makes room for the next, without waiting for a tick", async () => {
  const cluster = await Cluster.ready(1, { raft: { applyBytesMax: 100 } });
  const { journal } = cluster.leader;
  journal.holdsApplies = true;
  const calls = Array.from({ length: 5 }, (_, n) =>
    cluster.propose(cluster.leader, `${n}`.padEnd(100, ".")),
  );
  for (let turn = 0; turn < 5; turn++) {
    await cluster.settle();
    expect(journal.applyingCount).toBe(1);
    journal.release();
  }
  await cluster.settle();
  expect(calls.every(({ code }) => code === "resolved")).toBe(true);
  expect(journal.batches).toEqual([1, 1, 1, 1, 1]);
  await cluster.close();
});
