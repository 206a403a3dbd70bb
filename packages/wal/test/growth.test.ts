// @module-tag long
import { expect, test } from "vitest";
import { sized } from "../../../scripts/suite/effort.ts";
import { openWal } from "../src/index.ts";
import { growingLengths, nextLength } from "../src/segments/lengths.ts";
import { MemoryDisk } from "../src/testing.ts";
import {
  coin,
  entryAt,
  growingOptions,
  Harness,
  keepsAll,
  losesAll,
  segmentNames,
  type Step,
  walOptions,
} from "./harness.ts";

const kibi = 1024;

async function growing(disk = new MemoryDisk({ delaysRemovals: true })): Promise<Harness> {
  const log = new Harness(disk, "growing");
  await log.open();
  return log;
}

/** Does `steps`, and lets the reserve follow as a replica does. */
async function run(log: Harness, steps: readonly Step[]): Promise<void> {
  for (const step of steps) {
    await log.run([step]);
    await log.wal.prepare();
    await log.opened.reserve.grow();
  }
}

function appends(count: number, bytes: number): Step[] {
  return Array.from({ length: count }, () => ({ append: [bytes], term: 1 }));
}

async function kibisOfSegments(disk: MemoryDisk): Promise<number[]> {
  return (await segmentNames(disk)).map((name) => disk.readFile(name).length / kibi);
}

test("an empty log takes 80 KiB with its reserve", async () => {
  expect((await growing()).disk.bytes).toBe(80 * kibi);
});

test("segments double as the log is used, and the reserve follows", async () => {
  const log = await growing();
  await run(log, appends(50, 4000));
  expect(await kibisOfSegments(log.disk)).toEqual([16, 16, 32, 64, 128, 256]);
  expect(log.disk.readFile("reserve").length).toBe(576 * kibi);
  await log.close();
  await log.open();
  expect(log.opened.reserve).toMatchObject({ bytes: 576 * kibi, isWhole: true, isOutgrown: false });
});

test("segments stop growing at 16 MiB, and are shorter on a disk that has refused one", () => {
  expect(nextLength(growingLengths, 2 ** 40, false)).toBe(16 * kibi * kibi);
  expect(nextLength(growingLengths, 2 ** 40, true)).toBe(2 * kibi * kibi);
  expect(nextLength(growingLengths, 0, true)).toBe(16 * kibi);
  expect(nextLength({ least: 2560, most: 2560 }, 2 ** 40, true)).toBe(2560);
});

test("a reserve that has no room to grow stays as it was, and tries again for another length", async () => {
  const log = await growing();
  const { disk, opened } = log;
  await log.run(appends(1, 100_000));
  await log.wal.prepare();
  disk.capacityBytes = disk.bytes + 10 * kibi;
  expect(await opened.reserve.grow()).toBe(false);
  expect(opened.reserve).toMatchObject({ bytes: 64 * kibi, isWhole: true, isOutgrown: false });
  expect(disk.readFile("reserve").length).toBe(64 * kibi);
  disk.capacityBytes = Infinity;
  await run(log, appends(1, 100_000));
  expect(opened.reserve.bytes).toBeGreaterThan(log.wal.bytes);
});

test("a reserve shrinks to its limit and stays whole, also after a crash", async () => {
  const log = await growing();
  await run(log, appends(25, 4000));
  const { reserve } = log.opened;
  reserve.limitBytes = 130 * kibi;
  await reserve.shrink();
  expect(reserve).toMatchObject({ bytes: 128 * kibi, isWhole: true, isOutgrown: false });
  const next = log.fork(log.disk.afterPowerLoss(losesAll));
  await next.open();
  expect(next.opened.reserve).toMatchObject({ bytes: 128 * kibi, isWhole: true });
});

test("a reserve comes back with what a snapshot needs, not with all that it had", async () => {
  const log = await growing();
  await run(log, [...appends(50, 4000), { commit: 50, sync: true }, { compact: 45 }]);
  const { reserve } = log.opened;
  await reserve.giveUp();
  expect([await reserve.restore(), reserve.bytes]).toEqual([true, 64 * kibi]);
});

test("files of fixed lengths are kept by a log that grows, and the other way round", async () => {
  const disk = new MemoryDisk();
  const fixed = { ...walOptions, segmentBytes: 256 * kibi, reserveBytes: 256 * kibi };
  const hardState = { term: 1, vote: 0, commitIndex: 0 };
  for (const [place, options] of [fixed, growingOptions, fixed].entries()) {
    const { wal, storage, reserve } = await openWal(disk, options);
    expect([storage.entries.length, reserve.isWhole, disk.bytes]).toEqual([
      place,
      true,
      512 * kibi,
    ]);
    await wal.append({ entries: [entryAt(1, place + 1, 10)], hardState });
    await wal.close();
  }
});

test("a spare segment stays in use if a longer one has no room", async () => {
  const log = await growing();
  await run(log, appends(3, 4000));
  log.disk.capacityBytes = log.disk.bytes;
  await expect(log.run(appends(1, 100_000))).rejects.toMatchObject({ code: "disk_full" });
  await log.run(appends(2, 4000));
  await log.fork(log.disk.afterPowerLoss(losesAll)).open();
});

/** Segments that are made ahead, on demand and in place of a spare; a reserve that grows twice. */
const workload: readonly Step[] = [
  ...appends(5, 5000),
  { append: [40_000] },
  { commit: 6, sync: true },
  { compact: 5 },
  { append: [9000], term: 2 },
];

test.each(["kill-before", "kill-after"] as const)(
  "a log that grows survives a crash at any operation (%s)",
  async (fault) => {
    for (let number = 1; ; number += sized(13, 1)) {
      const disk = new MemoryDisk({ delaysRemovals: true });
      disk.intercept = (operation) => (operation.number === number ? fault : undefined);
      const log = new Harness(disk, "growing");
      try {
        await log.open();
        await run(log, workload);
      } catch (error) {
        if (!disk.isDead) throw error;
      }
      if (!disk.isDead) return expect(log.opened.reserve.bytes).toBeGreaterThan(128 * kibi);
      const losses = [losesAll, keepsAll, coin(number)].map((kept) => disk.afterPowerLoss(kept));
      for (const left of [disk.afterKill(), ...losses]) {
        const next = log.fork(left);
        await next.survive();
        expect(next.opened.reserve.isWhole).toBe(true);
      }
    }
  },
);

test("rot in any segment of a log that has grown is refused, not taken for a torn write", async () => {
  const log = await growing();
  await run(log, appends(12, 5000));
  // The last is the spare.
  for (const name of (await segmentNames(log.disk)).slice(0, -1)) {
    const rotten = log.disk.afterKill();
    rotten.writeFile(name, rotten.readFile(name).fill(0x55, 2000, 2001));
    await expect(openWal(rotten, growingOptions)).rejects.toMatchObject({ code: "corrupt" });
  }
});
