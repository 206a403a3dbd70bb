// Somebody has deleted a segment between two others.
import { at } from "@quorate/core";
import { expect, test } from "vitest";
import { inspectLog } from "../src/index.ts";
import { MemoryDisk } from "../src/testing.ts";
import { aftermaths, Harness, segmentNames, storeSnapshot } from "./harness.ts";

/**
 * A log whose segment n has only entry n, for n from 1 to 5, and whose sixth segment is empty. It has
 * a snapshot up to `index`, unless that is 0, and has lost the segments `lost`.
 */
async function logWith(index: number, lost: readonly number[]): Promise<Harness> {
  const harness = new Harness(new MemoryDisk());
  await harness.open();
  await harness.run([{ term: 1, vote: 3 }]);
  for (let count = 0; count < 5; count++) await harness.run([{ append: [700], isCommitted: true }]);
  await harness.wal.prepare();
  if (index > 0) {
    const snapshot = { term: 1, index };
    await storeSnapshot(harness.snapshots, snapshot);
    harness.pending = harness.durable = { ...harness.durable, snapshot, compacted: index };
  }
  const next = Object.assign(harness.fork(harness.disk.afterKill()), { mayHaveHole: true });
  const names = await segmentNames(next.disk);
  expect(names).toHaveLength(6);
  for (const sequence of lost) await next.disk.remove(at(names, sequence - 1));
  await next.disk.syncDirectory();
  return next;
}

async function sequencesOn(disk: MemoryDisk): Promise<number[]> {
  return (await segmentNames(disk)).map((name) => Number.parseInt(name, 16));
}

test.for<[number[], number, number[]]>([
  [[2], 2, [3, 4, 5, 6]],
  [[3], 5, [4, 5, 6]],
  [[2, 3], 3, [4, 5, 6]],
  [[2, 4], 4, [5, 6]],
])("without the segments %j, a log with a snapshot up to %i begins with %j", async (row) => {
  const [lost, index, left] = row;
  const harness = await logWith(index, lost);
  expect(await inspectLog(harness.disk)).toMatchObject({ damages: [], last: { index: 5 } });
  await harness.open();
  expect(await sequencesOn(harness.disk)).toEqual(left);
  await harness.fork(harness.disk.afterKill()).survive();
});

test.for<[number[], number, string]>([
  [[2], 0, "there is no snapshot"],
  [[3], 2, "the snapshot ends just before the entry of that segment"],
  [[2, 4], 3, "the snapshot covers only the first hole"],
  [[5], 5, "the last hard state was in that segment"],
])("without the segments %j, a log is refused and left alone: %i, %s", async ([lost, index]) => {
  const harness = await logWith(index, lost);
  const before = await harness.disk.list();
  const reason = `0${lost.at(-1)}.wal, byte 0: the segment is missing`;
  await expect(harness.open()).rejects.toThrow(reason);
  expect((await inspectLog(harness.disk)).damages[0]?.message).toContain(reason);
  expect(await harness.disk.list()).toEqual(before);
});

test("a crash at any step of the start that removes the earlier segments loses nothing", async () => {
  const harness = await logWith(4, [4]);
  const { disk } = harness;
  const crashes: MemoryDisk[] = [];
  disk.intercept = () => void crashes.push(...aftermaths(disk));
  await harness.look();
  const counts = new Set<number>();
  for (const left of crashes) {
    counts.add((await sequencesOn(left)).length);
    await harness.fork(left).open();
    expect(await sequencesOn(left)).toEqual([5, 6]);
  }
  expect(counts).toEqual(new Set([5, 4, 3, 2]));
});
