import type { NodeId } from "@quorate/core";
import { expect, test } from "vitest";
import { HoldingDisk } from "../../runtime/test/holding-disk.ts";
import type { Disks } from "../src/index.ts";
import { Cluster, words } from "./cluster.ts";

/** The directories of a host on a disk that does one sync at a time, in `syncMs`. */
function onOneDisk(cluster: Cluster, id: NodeId, syncMs: number): Disks {
  const { clock } = cluster;
  const disks = cluster.disksOf(id);
  let freeAt = 0;
  const takeTurn = (): Promise<void> => {
    freeAt = Math.max(freeAt, clock.now()) + syncMs;
    return new Promise((resolve) => clock.setTimer(freeAt - clock.now(), resolve));
  };
  return {
    list: () => disks.list(),
    remove: (name) => disks.remove(name),
    open: async (name) =>
      Object.assign(new HoldingDisk(await disks.open(name)), { beforeSync: takeTurn }),
  };
}

test("hosts that restart with many groups on one slow disk warn, and elect in turn", async () => {
  const [count, syncMs, timeoutMs] = [24, 500, 300_000];
  const cluster = await Cluster.start(3);
  const before = await cluster.onAll((host) => host.shards("carts", { ...words, count }));
  await cluster.run(5000);
  const termSumOf = ({ all }: typeof before): number =>
    all.reduce((sum, shard) => sum + shard.status().term, 0);
  const termSumBefore = termSumOf(before);
  const { ids } = cluster;
  for (const id of ids) cluster.kill(id);
  const starts = ids.map((id) => cluster.launch(id, { disks: onOneDisk(cluster, id, syncMs) }));
  await cluster.done(Promise.all(starts));

  const shards = await cluster.onAll((host) =>
    host.shards("carts", { ...words, count, timeoutMs }),
  );
  await cluster.until(() => cluster.leaderCounts.reduce((sum, led) => sum + led) >= count);
  await cluster.done(Promise.all(shards.all.map((shard) => shard.propose("a", { timeoutMs }))));

  expect(termSumOf(shards) - termSumBefore).toBeLessThan(1.5 * count);
  for (const id of ids) {
    const warnings = cluster.errors.filter((text) => text.startsWith(`${id} `));
    expect(warnings.filter((text) => text.includes("There has been no leader"))).toEqual([
      expect.stringMatching(/unavailable: In .*"carts\/\d+"/),
    ]);
    expect(warnings).toContainEqual(expect.stringContaining(`disk of host ${id} has lasted`));
  }
});
