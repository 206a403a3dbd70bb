import type { NodeId } from "@quorate/core";
import { MemoryDisk } from "@quorate/wal/testing";
import { describe, expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { Cluster, type ClusterOptions } from "../cluster.ts";
import { LastCommand } from "../last-command.ts";
import { big, close, fill, kinds, segmentBytes, usual } from "./small-disks.ts";

/** A group of three, each with a small state. */
async function trio(options: ClusterOptions = {}): Promise<Cluster> {
  const cluster = new Cluster(3, { ...usual, ...options });
  for (const id of cluster.voters) {
    await cluster.start(id, new MemoryDisk(), { stateMachine: new LastCommand() });
  }
  await cluster.untilLed();
  await cluster.run(1500);
  return cluster;
}

/** Ends `id` as a power failure would, and returns its disk without the reserve, and without any free space. */
async function crashFull(cluster: Cluster, id: NodeId): Promise<MemoryDisk> {
  const left = await cluster.crash(id);
  for (const name of await left.list()) {
    // Opening the log would free the segments that it kept for later use.
    if (name === "reserve" || name.endsWith(".tmp")) await left.remove(name);
  }
  await left.syncDirectory();
  left.capacityBytes = left.bytes;
  return left;
}

describe("a group with full disks", () => {
  test("all full of log at once makes room on each of them", async () => {
    const cluster = await trio();
    for (let number = 0; number < 20; number++) await cluster.write(cluster.leader, big);
    for (const member of cluster.nodes) close(member);
    for (let number = 0; number < 60; number++) {
      cluster.propose(cluster.leader, big, 200);
      await cluster.run(50);
    }
    await cluster.until(() =>
      cluster.nodes.every(({ replica }) => replica.status().state === "running"),
    );
    await cluster.untilLed();
    expect(await cluster.write(cluster.leader, "after")).toBe("after");
    for (const { memory } of cluster.nodes) {
      expect(memory.bytes).toBeLessThanOrEqual(memory.capacityBytes);
    }
    await cluster.close();
  });

  test("that all start on a full disk elects a leader, and answers reads", async () => {
    const cluster = await trio();
    await cluster.write(cluster.leader, "before");
    await cluster.run(500);
    const disks = [];
    for (const id of cluster.voters) disks.push(await crashFull(cluster, id));
    for (const [place, left] of disks.entries()) {
      await cluster.start(place + 1, left, { stateMachine: new LastCommand() });
    }
    await cluster.until(() =>
      cluster.nodes.some(({ replica }) => replica.status().role === "leader"),
    );
    for (const member of cluster.nodes) {
      const read = cluster.ask(member, { timeoutMs: 60_000 });
      await cluster.until(() => read.isSettled);
      expect(read.value.answer).toEqual(["before"]);
      expect(member.replica.status().state).toBe("full");
    }
    for (const left of disks) left.capacityBytes = Number.POSITIVE_INFINITY;
    await cluster.until(() =>
      cluster.nodes.every(({ replica }) => replica.status().state === "running"),
    );
    await cluster.untilLed();
    expect(await cluster.write(cluster.leader, "after")).toBe("after");
    await cluster.close();
  });

  test("gives a follower its snapshot, though its disk is full but for the reserve", async () => {
    const cluster = await trio({
      snapshotEveryCount: 10,
      snapshotTailBytes: 0,
      snapshotKeepBytesMax: 0,
    });
    const [behind] = cluster.followers;
    if (behind === undefined) throw new Error("there are followers");
    const left = await cluster.crash(behind.id);
    for (let number = 0; number < 30; number++) await cluster.write(cluster.leader, big);
    left.capacityBytes = left.bytes;
    const again = await cluster.start(behind.id, left, { stateMachine: new LastCommand() });
    await cluster.until(() => kinds(again).includes("snapshot-received"));
    expect(kinds(again)).toContain("disk-full");
    left.capacityBytes += 3 * segmentBytes;
    await cluster.until(() => again.replica.status().state === "running");
    await cluster.untilLed();
    expect(await cluster.read(again, { consistency: "local" })).toEqual([big]);
    await cluster.close();
  });

  test("is led by the only node with room, though the other two were full at the same time", async () => {
    const cluster = await trio();
    const { leader } = cluster;
    const [follower, other] = cluster.followers;
    if (follower === undefined || other === undefined) throw new Error("there are two followers");
    close(leader);
    close(follower);
    await fill(cluster, leader);
    await cluster.until(() => other.replica.status().role === "leader");
    expect(await cluster.write(other, "after")).toBe("after");
    await cluster.close();
  });

  longTest(
    "does not change its leader while the only node with room receives a snapshot",
    async () => {
      const cluster = await trio({
        snapshotEveryCount: 10,
        snapshotTailBytes: 0,
        snapshotKeepBytesMax: 0,
        snapshotBytesPerSecond: 20,
        snapshotChunkBytes: 20,
      });
      const behind = await cluster.crash(3);
      await cluster.untilLed();
      for (let number = 0; number < 30; number++) await cluster.write(cluster.leader, big);
      const fullDisks = [await crashFull(cluster, 1), await crashFull(cluster, 2)];
      for (const [place, left] of fullDisks.entries()) {
        // They have been full for different times, so that one is silent when the other is not.
        await cluster.start(place + 1, left, { stateMachine: new LastCommand() });
        await cluster.run(5000);
      }
      const again = await cluster.start(3, behind, { stateMachine: new LastCommand() });
      await cluster.until(() => kinds(again).includes("snapshot-received"));
      await cluster.until(() => again.replica.status().role === "leader");
      expect(await cluster.write(again, "after")).toBe("after");
      await cluster.close();
    },
  );
});
