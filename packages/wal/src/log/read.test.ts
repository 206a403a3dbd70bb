import { confStateOf, type Entry, newEntry, SeededRandom } from "@quorate/core";
import { expect, test } from "vitest";
import { segmentName } from "../segments/segment.ts";
import { MemoryDisk } from "../testing/memory-disk.ts";
import { type OpenedWal, openWal } from "./open.ts";
import type { Wal } from "./wal.ts";

const identity = { clusterId: "test", nodeId: 1 };
const options = { identity, incarnation: new Uint8Array(16).fill(1), segmentBytes: 2048 };

function entries(term: number, from: number, count: number, length = 100): Entry[] {
  return Array.from({ length: count }, (_, offset) => {
    const index = from + offset;
    return newEntry({ term, index }, "command", new Uint8Array(length).fill(term * 31 + index));
  });
}

async function store({ snapshots }: OpenedWal, term: number, index: number): Promise<void> {
  const snapshot = { term, index, confState: confStateOf([1]) };
  const [members, id] = [new Uint8Array(0), new Uint8Array(16)];
  await (await snapshots.create({ snapshot, members, id, external: true })).commit();
}

/** A log of `count` batches of three entries each, all committed. */
async function filled(disk: MemoryDisk, count: number, own = {}, length = 100): Promise<OpenedWal> {
  const opened = await openWal(disk, { ...options, ...own });
  for (let last = 0; last < 3 * count; last += 3) {
    const hardState = { term: 1, vote: 0, commitIndex: last + 3 };
    await opened.wal.append({ entries: entries(1, last + 1, 3, length), hardState });
  }
  return opened;
}

async function expectHolds(wal: Wal, log: readonly Entry[]): Promise<void> {
  for (const [place, { index }] of log.entries()) {
    const read = (await wal.read(index)) ?? [];
    expect(read).toEqual(log.slice(place, place + Math.max(1, read.length)));
  }
  expect(await wal.read(wal.base.index)).toBeUndefined();
  expect(await wal.read(wal.lastIndex + 1)).toBeUndefined();
}

test.each([
  [1, false],
  [2, false],
  [3, true],
])("a read gives the entries that count, whatever was replaced, seed %i", async (seed, isOld) => {
  const random = new SeededRandom(seed, 1);
  const own = { ...options, segmentBytes: 4096, keepsVersion3: () => isOld };
  const disk = new MemoryDisk();
  const opened = await openWal(disk, own);
  let log: Entry[] = [];
  let [term, baseIndex] = [1, 0];
  for (let round = 0; round < 60; round++) {
    const isReset = round === 20;
    const luck = random.uint32() % 24;
    if (luck < 8 || isReset) term++;
    if (luck < 8) log = log.slice(0, Math.max(0, log.length - luck));
    if (isReset) {
      [baseIndex, log] = [log.length - 2, []];
      await store(opened, term, baseIndex);
    }
    const added = entries(term, baseIndex + log.length + 1, luck > 20 ? 0 : 1 + (luck % 6));
    const reset = isReset ? { term, index: baseIndex } : undefined;
    const hardState = { term, vote: 0, commitIndex: baseIndex };
    await opened.wal.append({ entries: added, hardState, reset });
    log.push(...added);
    if (round % 10 === 0) await expectHolds(opened.wal, log);
  }
  await expectHolds(opened.wal, log);
  await expectHolds((await openWal(disk.afterKill(), own)).wal, log);
});

test("a read takes about half a mebibyte of a long segment", async () => {
  const { wal } = await filled(new MemoryDisk(), 20, { segmentBytes: 2 ** 22 }, 2 ** 15);
  expect(await wal.read(1)).toEqual(entries(1, 1, 18, 2 ** 15));
  expect(await wal.read(20)).toEqual(entries(1, 20, 17, 2 ** 15));
});

test("a compaction waits for a read, and a read after it finds nothing", async () => {
  const disk = new MemoryDisk({ delaysRemovals: true });
  const opened = await filled(disk, 10);
  await store(opened, 1, 30);
  const open = disk.open.bind(disk);
  const { promise: held, resolve: release } = Promise.withResolvers<void>();
  disk.open = (name) => held.then(() => open(name));
  const [reading, compacting] = [opened.wal.read(1), opened.wal.compact(30)];
  await new Promise((resolve) => void store(opened, 1, 30).then(resolve));
  release();
  expect((await reading)?.[0]).toEqual(entries(1, 1, 1)[0]);
  expect((await compacting).index).toBeGreaterThan(0);
  expect(await opened.wal.read(1)).toBeUndefined();
});

test.each([
  ["a payload", 1200, "the payload does not match its checksum"],
  ["a head", 1040, "the batch header does not match its checksum"],
])("a read refuses damage in %s", async (_, offset, detail) => {
  const disk = new MemoryDisk();
  const { wal } = await filled(disk, 10);
  const bytes = disk.readFile(segmentName(1));
  bytes[offset] = (bytes[offset] ?? 0) ^ 1;
  disk.writeFile(segmentName(1), bytes);
  await expect(wal.read(1)).rejects.toThrow(`corrupt: ${segmentName(1)}, byte 1024: ${detail}`);
});

test("a log that opens with a short tail leaves only committed entries on the disk", async () => {
  const disk = new MemoryDisk();
  const { wal } = await filled(disk, 10);
  await wal.append({ entries: entries(1, 31, 9), hardState: undefined });
  await wal.append({
    entries: entries(2, 33, 8),
    hardState: { term: 2, vote: 0, commitIndex: 30 },
  });
  const { storage } = await openWal(disk.afterKill(), { ...options, tailBytes: 1000 });
  expect(storage.entries).toEqual([...entries(1, 31, 2), ...entries(2, 33, 8)]);
  expect(storage.outline).toMatchObject({ firstIndex: 1, lastIndex: 30 });
  expect(storage.outline?.at(30).data).toHaveLength(100);
});
