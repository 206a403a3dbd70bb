// Leaderships return to the host that should have them, but not to one that keeps failing.
import type { NodeId } from "@quorate/core";
import { expect, test } from "vitest";
import { Cluster, words } from "./cluster.ts";

// An idle group loses its leader once that host counts as dead. A busy one holds an early election before.
test.for(["idle", "busy"])(
  "a host whose interface flaps soon leads no %s group, until it is well again",
  async (kind) => {
    const cluster = await Cluster.start(3);
    let isCut = false;
    // The connections stay open, as they do when an interface goes down.
    cluster.hub.meddle(({ from, to }) => (isCut && [from, to].includes(3) ? 0 : 1));
    for (const id of cluster.ids) {
      const answers = (peer: NodeId, timeoutMs: number): Promise<boolean> =>
        isCut && [id, peer].includes(3)
          ? new Promise((resolve) => cluster.clock.setTimer(timeoutMs, () => resolve(false)))
          : Promise.resolve(true);
      await cluster.start(id, { network: { ...cluster.hub.network(id), answers } });
    }
    const shards = await cluster.onAll((host) => host.shards("words", { count: 6, ...words }));
    await cluster.until(() => cluster.leaderCounts.every((count) => count === 2));
    const ledCounts: number[] = [];
    for (let flap = 0; flap < 10; flap++) {
      if (kind === "busy") {
        await cluster.done(Promise.all(shards.all.map((one) => one.propose("a"))));
      }
      isCut = true;
      await cluster.run(5000);
      isCut = false;
      await cluster.run(12_000);
      ledCounts.push(cluster.leaderCounts[2] ?? 0);
    }
    // The wait doubles until it is longer than the good periods, and then begins anew at each failure.
    expect(ledCounts[0]).toBe(2);
    expect(ledCounts.slice(4)).toEqual([0, 0, 0, 0, 0, 0]);
    await cluster.within(10_000, () => cluster.leaderCounts.every((count) => count === 2));
  },
);

test("a leading copy that moves away is no failure of its host", async () => {
  const [cluster, count] = [await Cluster.start(3), 24];
  const isEven = (): boolean =>
    cluster.leaderCounts.every((led) => led * cluster.ids.length === count);
  await cluster.onAll((host) => host.shards("words", { count, ...words }));
  await cluster.until(isEven);
  await cluster.done((await cluster.add(4)).shards("words", { count, ...words }));
  await cluster.until(isEven);
  await cluster.run(20_000);
  cluster.hub.isolate(1);
  await cluster.run(5000);
  cluster.hub.rejoin(1);
  // The wait is 2 s after a first failure, and 4 s after a second.
  await cluster.run(3500);
  expect(cluster.leaderCounts).toEqual([6, 6, 6, 6]);
});
