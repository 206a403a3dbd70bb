// @module-tag long
import { newEntry } from "@quorate/core";
import { expect, test, vi } from "vitest";
import { longTest, sized } from "../../../scripts/suite/effort.ts";
import { openWal } from "../src/index.ts";
import { newSegmentHeader } from "../src/segments/segment.ts";
import { type DiskFault, MemoryDisk, type MemoryDiskOptions } from "../src/testing.ts";
import {
  coin,
  Harness,
  keepsAll,
  losesAll,
  segmentNames,
  type Step,
  storeSnapshot,
  walOptions,
} from "./harness.ts";
import { flipped, repair } from "./repairing.ts";

const segmentBytes = 4096;

/** Rounds that each fill about one segment, and compact all of the log. */
function rounds(count: number): Step[] {
  return Array.from({ length: count }, (_, round): Step[] => [
    { append: [600 + 90 * (round % 4)], term: 1 },
    { append: [30, 0] },
    { append: [1500] },
    { commit: 4 * round + 4, sync: true },
    { compact: 4 * round + 4 },
  ]).flat();
}

function newLog(options: MemoryDiskOptions = {}): Harness {
  const log = new Harness(new MemoryDisk({ delaysRemovals: true, ...options }), segmentBytes);
  log.recycles = true;
  return log;
}

/** An open log that ends with one short batch at the start of a file full of stale ones, `name`. */
async function inReusedFile(): Promise<{ readonly log: Harness; readonly name: string }> {
  const log = newLog();
  await log.open();
  await log.run([...rounds(6), { append: [2850] }, { append: [10] }]);
  const name = (await segmentNames(log.disk)).at(-1) ?? "";
  const bytes = log.disk.readFile(name);
  expect(Buffer.from(bytes.subarray(1024, 1028)).toString()).toBe("BTCH");
  for (const end of [2048, 2560, 3072]) {
    expect(bytes.subarray(end - 16, end)).not.toEqual(bytes.subarray(48, 64));
  }
  expect(Buffer.from(bytes.subarray(1536)).includes("BEND")).toBe(true);
  return { log, name };
}

async function keptNames(disk: MemoryDisk): Promise<readonly string[]> {
  return (await disk.list()).filter((name) => name.endsWith(".wal.tmp"));
}

/** An open log with several kept files, and none that is being made. */
async function withKept(reserveBytes = 0): Promise<Harness> {
  const log = newLog();
  await log.look({ reserveBytes });
  const appends = Array.from({ length: 6 }, (): Step => ({ append: [2600], term: 1 }));
  await log.run([...appends, { commit: 6, sync: true }, { compact: 6 }]);
  expect(log.wal.keptBytes).toBe(5 * segmentBytes);
  return log;
}

test("a log that is compacted regularly creates no more files, and takes no more room", async () => {
  const log = newLog();
  await log.open();
  const steps = rounds(30);
  await log.run(steps.slice(0, 50));
  const { bytes } = log.wal;
  const created: string[] = [];
  log.disk.intercept = ({ kind, name }) => {
    if (kind === "create" && name.includes(".wal")) created.push(name);
    return undefined;
  };
  await log.run(steps.slice(50));
  expect(created).toEqual([]);
  expect(log.wal.bytes).toBe(bytes);
  await log.close();
  expect(await keptNames(log.disk)).toEqual([]);
  await log.survive();
});

longTest.each<DiskFault>(["kill-after", "fail"])(
  "recycling survives any operation (%s)",
  async (fault) => {
    const steps = rounds(6);
    for (let number = 1; ; number++) {
      const log = newLog();
      await log.open();
      await log.run(steps.slice(0, sized(20, 0)));
      const target = log.disk.operationCount + number;
      log.disk.intercept = (operation) => (operation.number === target ? fault : undefined);
      await log.run(steps.slice(sized(20, 0), sized(27, 30))).catch((error: unknown) => {
        expect(error).toMatchObject({ code: "storage_failed" });
      });
      const names = (part: { readonly kind: string }): boolean => part.kind === "name";
      const losses = [names, (part: { readonly kind: string }) => !names(part), coin(number)];
      for (const survives of [...losses, ...sized([], [losesAll, keepsAll])]) {
        await log.fork(log.disk.afterPowerLoss(survives)).survive();
      }
      const killed = log.fork(log.disk.afterKill());
      await killed.survive();
      if (log.disk.operationCount < target) break;
    }
  },
);

test("a batch over stale ones is torn, whichever of its sectors are written", async () => {
  // The second ends with its trailer alone in a sector.
  for (const length of [1200, 772, 380]) {
    const { log, name } = await inReusedFile();
    log.disk.intercept = ({ kind }) => (kind === "sync" ? "kill-before" : undefined);
    await expect(log.run([{ append: [length] }])).rejects.toThrow("the process was killed");
    for (let set = 0; set < 8; set++) {
      const disk = log.disk.afterPowerLoss((part) => {
        return (
          part.kind === "sector" && part.name === name && ((set >> (part.sector - 2)) & 1) === 1
        );
      });
      await log.fork(disk).survive();
    }
  }
});

test("a trailer that is restored in a stale sector is there to stay", async () => {
  const { log, name } = await inReusedFile();
  const before = log.disk.readFile(name);
  await log.run([{ append: [772] }]);
  const whole = log.disk.readFile(name);
  expect(Buffer.from(whole.subarray(2048, 2052)).toString()).toBe("BEND");
  const next = log.fork(log.disk.afterKill());
  next.disk.writeFile(name, Uint8Array.of(...whole.subarray(0, 2048), ...before.subarray(2048)));
  await next.open();
  expect(next.disk.afterPowerLoss(losesAll).readFile(name)).toEqual(whole);
});

test("a batch over stale ones is torn if nothing was written after some byte", async () => {
  const { log, name } = await inReusedFile();
  const before = log.disk.readFile(name);
  const { durable } = log;
  await log.run([{ append: [900] }]);
  const after = log.disk.readFile(name);
  for (let cut = 1100; cut <= 2560; cut += sized(67, 7, 1)) {
    const next = log.fork(log.disk.afterKill());
    next.durable = durable;
    next.disk.writeFile(name, Uint8Array.of(...after.subarray(0, cut), ...before.subarray(cut)));
    await next.survive();
  }
});

test("rot in a last batch over stale ones, or in its stamps, is never taken for a torn write", async () => {
  const { log, name } = await inReusedFile();
  await log.run([{ append: [900] }]);
  const bytes = log.disk.readFile(name);
  const rotten: Uint8Array[] = [0, 0xff].map((byte) => bytes.slice().fill(byte, 1536, 2048));
  for (let bit = 0; bit < 8 * bytes.length; bit += sized(1201, 101, 1)) {
    rotten.push(flipped(bytes, bit));
  }
  // A stamp alone, and with the content before it: the sequence number becomes an earlier one.
  for (const start of [2040, 2020]) rotten.push(bytes.slice().fill(1, start, 2041));
  const counts = { held: 0, repaired: 0, refused: 0 };
  for (const damaged of rotten) {
    const next = log.fork(log.disk.afterKill());
    next.disk.writeFile(name, damaged);
    const outcome = await repair(next);
    counts[outcome]++;
    if (outcome !== "refused") await next.survive();
  }
  expect(counts.repaired).toBeGreaterThan(counts.refused);
});

test("a sector that goes back to its stale content is noticed and repaired, the header too", async () => {
  const { log, name } = await inReusedFile();
  const before = log.disk.readFile(name);
  await log.run([{ append: [600] }, { append: [700] }, { append: [5] }]);
  const earlier = log.disk.readFile((await segmentNames(log.disk))[0] ?? "");
  for (const [start, old] of [
    [0, earlier],
    [1536, before],
    [2048, before],
  ] as const) {
    const next = log.fork(log.disk.afterKill());
    const bytes = next.disk.readFile(name);
    bytes.set(old.subarray(start, start + 512), start);
    next.disk.writeFile(name, bytes);
    expect(await repair(next)).toBe("repaired");
    await next.survive();
  }
});

test("a command that holds the stamps of earlier segments is not torn when it rots", async () => {
  const disk = new MemoryDisk();
  const { wal } = await openWal(disk, walOptions);
  const { fill } = newSegmentHeader(walOptions.identity, walOptions.incarnation, 1);
  const hardState = { term: 1, vote: 0, commitIndex: 0 };
  // The data of the second begins at a multiple of 16.
  const entries = [new Uint8Array(2), Buffer.alloc(2000, fill)].map((data, place) => {
    return newEntry({ term: 1, index: place + 1 }, "command", data);
  });
  await wal.append({ entries: [], hardState });
  await wal.append({ entries, hardState });
  await wal.close();
  const [, name = ""] = await segmentNames(disk);
  expect((await openWal(disk.afterKill(), walOptions)).wal.lastIndex).toBe(2);
  disk.writeFile(name, flipped(disk.readFile(name), 8 * 2100));
  await expect(openWal(disk, walOptions)).rejects.toMatchObject({ code: "corrupt" });
});

test("a file that is kept has left the log for good", async () => {
  const { disk } = await withKept();
  expect(await segmentNames(disk.afterPowerLoss(losesAll))).toEqual(await segmentNames(disk));
});

test("no file is kept that was found at the start, or has version 3", async () => {
  for (const keepsVersion3 of [false, true]) {
    const log = newLog();
    log.keepsVersion3 = keepsVersion3;
    await log.open();
    await log.run([{ append: [2600], term: 1 }, { append: [2600] }, { commit: 2, sync: true }]);
    if (!keepsVersion3) await log.close().then(() => log.open());
    await log.run([{ compact: 2 }]);
    expect([log.wal.base.index, log.wal.keptBytes]).toEqual([1, 0]);
  }
});

test("no file is kept on a disk that is short of room", async () => {
  const log = newLog({ capacityBytes: 8 * segmentBytes });
  await log.open();
  await log.run([
    { append: [2600], term: 1 },
    { append: [2600] },
    { commit: 2, sync: true },
    { compact: 2 },
  ]);
  expect([log.wal.base.index, log.wal.keptBytes]).toEqual([1, 0]);
});

test("kept files give way to a snapshot before the reserve does", async () => {
  const log = await withKept(8192);
  await log.run([{ append: [1] }, { commit: 7, sync: true }]);
  log.disk.capacityBytes = log.disk.bytes;
  await storeSnapshot(log.snapshots, { term: 1, index: 7 });
  expect([log.wal.keptBytes, log.opened.reserve.isWhole]).toEqual([0, true]);
});

test("kept files give way to a batch that is longer than they are", async () => {
  const log = await withKept();
  log.disk.capacityBytes = log.disk.bytes;
  await log.run([{ append: [9000] }]);
  expect(log.wal.keptBytes).toBe(0);
  await log.fork(log.disk.afterPowerLoss(losesAll)).open();
});

test("all but two kept files are removed if they are unused at the next compaction", async () => {
  const log = await withKept();
  await log.run([{ append: [2600] }, { commit: 7, sync: true }, { compact: 7 }]);
  expect(log.wal.keptBytes).toBe(3 * segmentBytes);
  expect(await keptNames(log.disk)).toHaveLength(3);
});

test("a log goes on if somebody has deleted its kept files", async () => {
  const log = await withKept();
  for (const name of await keptNames(log.disk)) await log.disk.remove(name);
  await log.run([{ append: [2600] }, { append: [2600] }]);
  await log.close();
  await log.survive();
});

test.for(["rename", "syncDirectory"] as const)(
  "a removal that hangs in %s holds up no more than it must",
  async (call) => {
    const disk = new MemoryDisk();
    const { wal, snapshots } = await openWal(disk, walOptions);
    const append = (): Promise<void> => {
      const index = wal.lastIndex + 1;
      const entries = [newEntry({ term: 1, index }, "command", new Uint8Array(900))];
      return wal.append({ entries, hardState: { term: 1, vote: 1, commitIndex: index } });
    };
    for (let count = 0; count < 6; count++) await append();
    await wal.prepare();
    await storeSnapshot(snapshots, { term: 1, index: 6 });
    await wal.recycle(1);
    expect(wal.keptBytes).toBeGreaterThan(0);
    let recycling: Promise<unknown> | undefined;
    const release = await new Promise<() => void>((onHanging) => {
      const real: (...names: string[]) => Promise<void> = disk[call].bind(disk);
      vi.spyOn(disk, call).mockImplementationOnce(async (...names: string[]) => {
        await new Promise<void>((go) => onHanging(go));
        await real(...names);
      });
      recycling = wal.recycle(2);
    });
    // A new segment needs syncs of the directory too, and a read must not meet a file that is being renamed.
    if (call === "rename") for (let count = 0; count < 3; count++) await append();
    else expect(await wal.read(5)).toMatchObject([{ index: 5 }]);
    release();
    await recycling;
    expect(wal.base.index).toBe(2);
    await wal.close();
  },
);
