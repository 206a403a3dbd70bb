import { explain } from "@quorate/runtime";
import type { MemoryDisk } from "@quorate/wal/testing";
import { expect, test } from "vitest";
import { Cluster } from "../cluster.ts";

const command = "precious ".repeat(200);

/** Cuts the log on `disk` off in the middle of `command`, which makes its last batch look torn. */
function cutCommand(disk: MemoryDisk): MemoryDisk {
  const name = "0000000000000001.wal";
  const bytes = disk.readFile(name);
  disk.writeFile(name, bytes.slice(0, Buffer.from(bytes).indexOf("precious") + 900));
  return disk;
}

test("a member that may have lost a write elects nobody who lacks it, and says so", async () => {
  const cluster = await Cluster.ready(3);
  const { leader, followers } = cluster;
  const [holder = 0, lagging = 0] = followers.map(({ id }) => id);
  const laggingDisk = await cluster.crash(lagging);
  await cluster.write(leader, command);
  const leaderDisk = await cluster.crash(leader.id);
  const { replica } = await cluster.start(holder, cutCommand(await cluster.crash(holder)));
  await cluster.start(lagging, laggingDisk);

  await cluster.run(10_000);
  expect(cluster.followers).toHaveLength(2);
  expect(explain(replica.status())).toContainEqual(
    expect.objectContaining({ code: "votes_withheld", peers: [leader.id] }),
  );

  await cluster.start(leader.id, leaderDisk);
  await cluster.untilLed();
  expect(await cluster.read(cluster.node(holder))).toEqual([command]);
  expect(explain(replica.status())).toEqual([]);
  await cluster.close();
});

test("a group elects a leader although the last write of every member is in doubt", async () => {
  const cluster = await Cluster.ready(3);
  await cluster.write(cluster.leader, command);
  await cluster.run(100);
  const ids = cluster.nodes.map(({ id }) => id);
  const disks = await Promise.all(ids.map((id) => cluster.crash(id)));
  for (const [place, disk] of disks.entries()) {
    const { replica } = await cluster.start(ids[place] ?? 0, cutCommand(disk));
    expect(replica.status().doubted).toBeDefined();
  }
  await cluster.untilLed();
  await cluster.write(cluster.leader, "next");
  expect(await cluster.read(cluster.leader)).toEqual(["next"]);
  await cluster.close();
});
