// Leaderships return to the host that should have them, but not to one that keeps failing.
import { expect, test } from "vitest";
import { Cluster, words } from "./cluster.ts";

test("a host whose interface flaps soon leads nothing, until it is well again", async () => {
  const cluster = await Cluster.start(3);
  await cluster.onAll((host) => host.shards("words", { count: 6, ...words }));
  await cluster.until(() => cluster.leaderCounts.every((count) => count === 2));
  const ledCounts: number[] = [];
  for (let flap = 0; flap < 10; flap++) {
    for (const other of [1, 2]) cluster.hub.cut(3, other);
    await cluster.run(5000);
    for (const other of [1, 2]) cluster.hub.join(3, other);
    await cluster.run(12_000);
    ledCounts.push(cluster.leaderCounts[2] ?? 0);
  }
  // The wait doubles until it is longer than the good spells, and then begins anew at each failure.
  expect(ledCounts[0]).toBe(2);
  expect(ledCounts.slice(4)).toEqual([0, 0, 0, 0, 0, 0]);
  await cluster.within(10_000, () => cluster.leaderCounts.every((count) => count === 2));
});
