// @module-tag long
import { isDiskFull } from "@quorate/core";
import { expect, test } from "vitest";
import { longTest, sampled, sized } from "../../../scripts/suite/effort.ts";
import { type DiskFault, MemoryDisk } from "../src/testing.ts";
import {
  coin,
  Harness,
  keepsAll,
  losesAll,
  newRandom,
  segmentNames,
  type Step,
  storeSnapshot,
} from "./harness.ts";
import { flipped, repair } from "./repairing.ts";

const long: Step = { append: [150_000, 150_000], isCommitted: true };
const short: Step = { append: [100], isCommitted: true };
const plenty = 2 ** 30;

async function newLog(
  limitBytes = plenty,
  segmentBytes: number | "growing" = "growing",
): Promise<Harness> {
  const log = new Harness(new MemoryDisk(), segmentBytes);
  await log.open();
  log.wal.limitSegments(limitBytes);
  await log.run([{ append: [10], term: 1 }]);
  return log;
}

/** Whether each segment has a hole, once the next one is ready. */
async function holesOf(log: Harness): Promise<boolean[]> {
  await log.wal.prepare();
  return (await segmentNames(log.disk)).map((name) => {
    return log.disk
      .readFile(name)
      .subarray(-1024, -512)
      .every((byte) => byte === 0);
  });
}

/** The log after a kill, with the file of segment `sequence` changed. */
async function changed(
  log: Harness,
  sequence: number,
  change: (bytes: Uint8Array) => Uint8Array,
): Promise<Harness> {
  await log.wal.prepare();
  const disk = log.disk.afterKill();
  const name = (await segmentNames(disk))[sequence - 1] ?? "";
  disk.writeFile(name, change(disk.readFile(name)));
  return log.fork(disk);
}

test("a log with long batches leaves its files sparse, and goes on in them after a restart", async () => {
  const log = await newLog();
  await log.run([long, short]);
  expect(await holesOf(log)).toEqual([false, true, true]);
  await log.fork(log.disk.afterPowerLoss(losesAll)).survive();
});

test("segments are filled again once batches are short", async () => {
  const log = await newLog();
  await log.run([long, ...Array.from({ length: 40 }, () => ({ append: [15_000] }))]);
  expect(await holesOf(log)).toEqual([false, expect.anything(), true, false]);
});

test("a log that has calmed down leaves its sparse files", async () => {
  const log = await newLog();
  await log.run([long]);
  for (let count = 0; count < 24; count++) {
    await log.run([short]);
    await log.wal.prepare();
  }
  expect(await holesOf(log)).toEqual([false, true, true, false]);
  const damaged = await changed(log, 4, (bytes) => bytes.slice().fill(0, 1024, 4096));
  await expect(damaged.look()).rejects.toMatchObject({ code: "corrupt" });
  await log.fork(log.disk.afterPowerLoss(losesAll)).survive();
});

test("cutting off a torn batch harms no batch before it, even if only its zeros last", async () => {
  const log = await newLog();
  await log.run([long, short]);
  await log.wal.prepare();
  const [, name = ""] = await segmentNames(log.disk);
  const before = log.disk.readFile(name).slice();
  const { durable } = log;
  await log.run([{ append: [5000] }]);
  const torn = await changed(log, 2, (bytes) => {
    const lost = bytes.findIndex((byte, offset) => byte !== before[offset]) + 2048;
    return Uint8Array.from(bytes, (byte, offset) =>
      offset < lost - (lost % 512) ? byte : (before[offset] ?? 0),
    );
  });
  torn.durable = durable;
  torn.pending = durable;
  await torn.open();
  await torn.run([short]);
  await torn.fork(torn.disk.afterPowerLoss(({ kind }) => kind !== "size")).survive();
});

test("a start that must complete an install in a sparse file gives up the reserve for it", async () => {
  const log = await newLog();
  await log.run([long]);
  await log.wal.prepare();
  await storeSnapshot(log.snapshots, { term: 2, index: 9 });
  const disk = log.disk.afterKill();
  let writeCount = 0;
  // The first write is that of the last batch over itself.
  disk.intercept = ({ kind, name }) =>
    kind === "write" && name.endsWith(".wal") && ++writeCount === 2 ? "full" : undefined;
  const { wal } = await log.fork(disk).look();
  expect([wal.base.index, writeCount]).toEqual([9, 3]);
});

test.each<[string, number, number | "growing"]>([
  ["their length was asked for", plenty, 524_288],
  ["the disk is small", 4 * 1024 * 1024, "growing"],
  ["the room on the disk is not known", Infinity, "growing"],
])("segments are filled if %s", async (_, limitBytes, segmentBytes) => {
  const log = await newLog(limitBytes, segmentBytes);
  await log.run([long, long]);
  expect(await holesOf(log)).not.toContain(true);
});

test.each<DiskFault>(["kill-after", "fail", "full"])(
  "a sparse segment, and the next one in its file, survive any operation (%s)",
  async (fault) => {
    const steps: Step[] = [long, { append: [280_000], isCommitted: true }, { compact: 3 }, short];
    for (let number = 1; ; number += sized(17, 1)) {
      const log = await newLog();
      log.recycles = true;
      const target = log.disk.operationCount + number;
      log.disk.intercept = (operation) => (operation.number === target ? fault : undefined);
      await log.run(steps).catch((error: unknown) => {
        if (!isDiskFull(error)) expect(error).toMatchObject({ code: "storage_failed" });
      });
      await log.wal.prepare().catch(() => false);
      for (const survives of [losesAll, keepsAll, coin(number)]) {
        await log.fork(log.disk.afterPowerLoss(survives)).survive();
      }
      if (log.disk.operationCount < target) break;
    }
  },
);

test("the file of a sparse segment is used again without its hole", async () => {
  const log = await newLog();
  log.recycles = true;
  await log.run([long, { append: [250_000], isCommitted: true }, { compact: 3 }]);
  expect(log.wal.keptBytes).toBeGreaterThan(290_000);
  await log.run([{ append: [100_000] }]);
  await log.wal.prepare();
  expect(log.wal.keptBytes).toBe(0);
  expect((await holesOf(log)).at(-1)).toBe(false);
  await log.run([{ append: [200_000] }]);
  await log.fork(log.disk.afterPowerLoss(losesAll)).survive();
});

test.each([
  ["the last batch of a filled file", Infinity, [long]],
  ["an earlier batch of a sparse file", plenty, [long, short]],
])("a sector of zeros in %s is damage", async (_, limitBytes, steps) => {
  const log = await newLog(limitBytes);
  await log.run(steps);
  const damaged = await changed(log, 2, (bytes) => bytes.slice().fill(0, 100_352, 100_864));
  await expect(damaged.look()).rejects.toMatchObject({ code: "corrupt" });
});

test("zeros in the first page of a sparse file are damage, since that page was filled", async () => {
  const log = await newLog();
  await log.run([long]);
  const damaged = await changed(log, 2, (bytes) => bytes.slice().fill(0, 2048, 2560));
  await expect(damaged.look()).rejects.toMatchObject({ code: "corrupt" });
});

test("zeros in a stamp harm no batch if the content before them was written", async () => {
  const log = await newLog();
  await log.run([long]);
  const damaged = await changed(log, 2, (bytes) => bytes.slice().fill(0, 100_848, 100_864));
  await damaged.survive();
});

/** The log after a kill, with `change` to a last batch that has the entries 4 and 5, in term 1. */
async function crashedWith(change: (bytes: Uint8Array) => Uint8Array): Promise<Harness> {
  const log = await newLog();
  await log.run([long]);
  const { durable } = log;
  await log.run([{ append: [20_000, 20_000] }]);
  const crashed = await changed(log, 2, (bytes) => change(bytes.slice()));
  crashed.durable = durable;
  crashed.pending = durable;
  return crashed;
}

test.each<[string, (bytes: Uint8Array) => Uint8Array]>([
  ["has a sector of zeros", (bytes) => bytes.fill(0, 330_240, 330_752)],
  ["ends in zeros", (bytes) => bytes.fill(0, 330_240)],
  ["is cut off by the end of the file", (bytes) => bytes.subarray(0, 330_240)],
])("after a crash, a last batch that %s is dropped, but doubted", async (_, change) => {
  const { storage } = await (await crashedWith(change)).look();
  expect([storage.entries.length, storage.doubted]).toEqual([3, { term: 1, index: 5 }]);
});

test("a last batch stays doubted if earlier damage is repaired first", async () => {
  const log = await crashedWith((bytes) => flipped(bytes.fill(0, 330_240), 8 * 100_000));
  expect(await repair(log)).not.toBe("refused");
  expect((await log.look()).storage.doubted).toEqual({ term: 1, index: 5 });
});

test("a file that ends within the head of its last batch leaves all of that batch in doubt", async () => {
  const log = await crashedWith((bytes) =>
    bytes.subarray(0, Buffer.from(bytes).lastIndexOf("BTCH") + 16),
  );
  expect((await log.look()).storage.doubted).toEqual({ term: 2, index: Number.MAX_SAFE_INTEGER });
});

test("a last batch that has fill in the place of its head is torn beyond doubt", async () => {
  const log = await newLog();
  await log.run([long]);
  await log.wal.prepare();
  const [, name = ""] = await segmentNames(log.disk);
  const before = log.disk.readFile(name).slice();
  await log.run([{ append: [40_000] }]);
  const torn = await changed(log, 2, (bytes) => {
    const head = bytes.findIndex((byte, offset) => byte !== before[offset]);
    const lost = bytes.slice().fill(0, 330_240);
    lost.set(before.subarray(head, head - (head % 512) + 512), head);
    return lost;
  });
  const { storage } = await torn.look();
  expect([storage.entries.length, storage.doubted]).toEqual([3, undefined]);
});

test("a doubt outlasts the torn batch and power failures, until the log has got that far", async () => {
  let log = await crashedWith((bytes) => bytes.fill(0, 330_240));
  const restart = async (): Promise<unknown> => {
    log = log.fork(log.disk.afterPowerLoss(losesAll));
    const { storage } = await log.fork(log.disk.afterKill()).look();
    await log.open();
    return storage.doubted;
  };
  await log.open();
  await log.run([short]);
  expect(await restart()).toEqual({ term: 1, index: 5 });
  await log.run([short]);
  expect(await restart()).toBeUndefined();
  expect((await log.disk.list()).join()).not.toContain("doubted");
});

/** A log that was closed after a long batch and then `steps`, with zeros from the first of these to `end`. */
async function zeroedAfterClose(steps: readonly Step[], end: number): Promise<Harness> {
  const log = await newLog();
  await log.run([long, ...steps]);
  await log.close();
  const disk = log.disk.afterPowerLoss(losesAll);
  const [, name = ""] = await segmentNames(disk);
  disk.writeFile(name, disk.readFile(name).slice().fill(0, 330_240, end));
  return log.fork(disk);
}

test("after a clean close, a sector of zeros in the last batch is damage, and is repaired", async () => {
  const damaged = await zeroedAfterClose([{ append: [40_000] }], 330_752);
  await expect(damaged.look()).rejects.toThrow("was whole when the log was closed");
  expect(await repair(damaged)).not.toBe("refused");
  await damaged.survive();
});

test("after a clean close, zeros that leave no trace of the last batch are refused", async () => {
  const damaged = await zeroedAfterClose([{ append: [40_000] }, short], Infinity);
  await expect(damaged.look()).rejects.toThrow("was whole when the log was closed");
  expect(await repair(damaged)).toBe("refused");
});

test.each([
  ["its header", 20],
  ["a stamp", 8 * 512 + 500],
  ["its last batch", 100_000],
])("a sparse segment loses nothing by a wrong bit in %s", async (_, offset) => {
  const log = await newLog();
  await log.run([long]);
  const damaged = await changed(log, 2, (bytes) => flipped(bytes, 8 * offset));
  expect(await repair(damaged)).not.toBe("refused");
  await damaged.survive();
});

test("an append to a sparse file waits for room", async () => {
  const log = await newLog();
  await log.run([long]);
  await log.wal.prepare();
  log.disk.intercept = ({ kind }) => (kind === "write" ? "full" : undefined);
  const untilRoom = async (): Promise<void> => {
    log.disk.intercept = () => undefined;
  };
  const hardState = { ...log.wal.hardState, term: 2, vote: 0 };
  await log.wal.append({ entries: [], hardState }, { untilRoom });
  const found = await log.fork(log.disk.afterPowerLoss(losesAll)).look();
  expect(found.storage.hardState).toEqual(hardState);
});

longTest.each(sampled([1, 2, 3, 4], 1))(
  "bursts, calm, compactions and power failures in any order (seed %i)",
  async (seed) => {
    const random = newRandom(seed);
    const below = (count: number): number => Math.floor(random() * count);
    let log = await newLog();
    log.recycles = true;
    for (let life = 0; life < 8; life++) {
      const target = log.disk.operationCount + 1 + below(50);
      log.disk.intercept = ({ number }) => (number === target ? "kill-after" : undefined);
      while (log.disk.operationCount < target) {
        const burst: Step = { append: [40_000 + below(250_000)], isCommitted: true };
        const calm = Array.from({ length: 12 }, () => short);
        const compact = { compact: log.wal.committedIndex };
        const steps = [[burst], [burst, short], calm, [short, compact]][below(4)] ?? [];
        const error = await log.run(steps).catch((thrown: unknown) => thrown);
        if (error === undefined) continue;
        expect(error).toMatchObject({ code: "storage_failed" });
        break;
      }
      log = log.fork(log.disk.afterPowerLoss(coin(below(1000))));
      await log.open();
      log.wal.limitSegments(plenty);
    }
    await log.close();
  },
);
