// @module-tag long
import { markDiverged } from "@quorate/wal";
import { expect, test, vi } from "vitest";
import { longTest, sampled } from "../../../scripts/suite/effort.ts";
import { turnBitOf } from "../../runtime/test/rot.ts";
import { diskWorkCountMax } from "../src/copies/copies.ts";
import { Cluster, found, words } from "./cluster.ts";

/** Three hosts with a group. Host 3 is down, and a bit of `text` has flipped in one of its directories. */
async function damagedHost(directory: "catalog" | "copy", text: string): Promise<Cluster> {
  const cluster = await Cluster.start(3);
  const replica = await cluster.onAll((host) => host.replica("orders", words));
  await cluster.done(replica.propose("precious"));
  // Damage in the last batch could be taken for a write that was torn.
  await cluster.onAll((host) => host.replica("later", words));
  await cluster.done(replica.propose("more"));
  await cluster.run(2000);
  cluster.kill(3);
  const name = directory === "copy" ? found(cluster.directoriesOf(3)[0]) : directory;
  await turnBitOf(found(cluster.disksOf(3).directories.get(name)), text);
  return cluster;
}

test.for(
  sampled(
    [
      [
        "copy",
        "precious",
        /^3 corrupt: the log of the group "orders" on host 3 is damaged \(group-/,
      ],
      ["catalog", "orders", /^3 corrupt: the log of the catalog on host 3 is damaged \(/],
    ] as const,
    1,
  ),
)("a host says once that its %s waits for a repair", async ([directory, text, told]) => {
  const cluster = await damagedHost(directory, text);
  const host = await cluster.start(3, { groups: () => words });
  const replica = await cluster.done(host.replica("orders", words));
  await cluster.run(5000);
  const { answer } = await cluster.done(replica.read(undefined, { consistency: "local" }));
  expect(answer).toEqual(["precious", "more"]);
  expect(cluster.errors).toEqual([expect.stringMatching(told)]);
  expect(cluster.errors[0]).toContain("its start waits until another member supplies");
});

longTest("a copy with an onMissing of its own tells only that", async () => {
  const cluster = await damagedHost("copy", "precious");
  const places: string[] = [];
  const limits = { onMissing: ({ place }: { place: string }) => void places.push(place) };
  await cluster.start(3, { groups: () => words, limits });
  await cluster.run(5000);
  expect(places).toHaveLength(1);
  expect(cluster.errors).toEqual([]);
});

test("the advice for a damaged copy follows whether the others have a majority", async () => {
  const cluster = await Cluster.start(3, { groups: () => words });
  await cluster.onAll((host) => host.replica("orders", words));
  await cluster.run(1000);
  cluster.kill(3);
  await markDiverged(found(cluster.disksOf(3).directories.get("group-1-3")), "it differs");
  const host = await cluster.start(3);
  const advice = (): string[] => [
    found(host.explain().find(({ code }) => code === "state_diverged")).remedy,
    found(cluster.errors.findLast((error) => error.startsWith("3 diverged"))),
  ];
  await cluster.run(8000);
  const steps: unknown = expect.stringContaining(
    "Stop host 3, move the folder host-logs/group-1-3 out of",
  );
  expect(advice()).toEqual([steps, steps]);
  expect(cluster.errors).toEqual([expect.not.stringMatching(/replace this|new id/)]);
  cluster.kill(2);
  await cluster.run(8000);
  const keep: unknown = expect.stringContaining("Keep the folder host-logs/group-1-3 ");
  expect(advice()).toEqual([keep, keep]);
});

longTest("copies that wait for a repair keep no other copy from opening", async () => {
  const cluster = await Cluster.start(2, { groups: () => words });
  const count = diskWorkCountMax + 1;
  const { all } = await cluster.onAll((host) => host.shards("s", { ...words, count }));
  for (const word of ["precious", "more"]) {
    await cluster.done(Promise.all(all.map((shard) => shard.propose(word))));
    await cluster.run(500);
  }
  for (const id of [1, 2]) cluster.kill(id);
  for (const name of cluster.directoriesOf(2)) {
    await turnBitOf(found(cluster.disksOf(2).directories.get(name)), "precious");
  }
  const onMissing = vi.fn<() => void>();
  await cluster.start(2, { limits: { onMissing } });
  await cluster.run(3000);
  expect(onMissing).toHaveBeenCalledTimes(count);
});
