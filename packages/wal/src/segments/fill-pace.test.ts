import { newEntry } from "@quorate/core";
import { expect, test } from "vitest";
import { openWal } from "../log/open.ts";
import { MemoryDisk } from "../testing/memory-disk.ts";
import { FillPace } from "./fill-pace.ts";
import { pageBytes } from "./segment.ts";

const size = 16 * 1024 * 1024;

let now = 0;

function newPace(): FillPace {
  return new FillPace(() => now);
}

/** Fills a file on a disk with these costs. */
function fill(syncMs: number, bytesPerMs: number, bytesMin = 0, pace = newPace()) {
  now = 0;
  pace.expect(bytesMin, 0);
  pace.begin();
  now += syncMs;
  const chunkTimes: number[] = [];
  let bytes = pageBytes;
  for (let chunk = pace.next(bytes); chunk > 0 && bytes < size; chunk = pace.next(bytes)) {
    chunkTimes.push(syncMs + chunk / bytesPerMs);
    now += syncMs + chunk / bytesPerMs;
    bytes += chunk;
  }
  return { ms: now, bytes, chunkTimes };
}

test.each([1, 300])(
  "a fast disk with syncs of %d ms fills a whole file in a few chunks",
  (syncMs) => {
    const { bytes, chunkTimes } = fill(syncMs, 500_000);
    expect(bytes).toBeGreaterThanOrEqual(size);
    expect(chunkTimes.length).toBeLessThanOrEqual(6);
  },
);

test("a throttled disk gets short chunks, and a short file unless a long one is needed", () => {
  const { ms, chunkTimes } = fill(3, 2000);
  expect(ms).toBeLessThan(1100);
  expect(Math.max(...chunkTimes)).toBeLessThan(150);
  expect(fill(3, 2000, size).bytes).toBeGreaterThanOrEqual(size);
});

test.each([
  ["quick syncs", 20, 20],
  ["syncs that wait behind appends", 3, 200],
])("a disk with %s that is throttled later gets a small chunk first", (_, beforeMs, syncMs) => {
  const pace = newPace();
  fill(beforeMs, 500_000, 0, pace);
  expect(fill(syncMs, 2000, 0, pace).chunkTimes[0]).toBeLessThan(syncMs + 150);
});

test("a file whose last chunk was late does not pass the size of its chunks on", () => {
  const pace = newPace();
  fill(100, 500_000, 0, pace);
  fill(100, 200, 0, pace);
  expect(fill(100, 2000, 0, pace).chunkTimes[0]).toBeLessThan(250);
});

test("a log whose files were cut short takes batches of any length, and opens whole", async () => {
  const fileCounts: number[] = [];
  for (const growth of [1, 200]) {
    const disk = new MemoryDisk();
    let ms = 1;
    const identity = { clusterId: "test", nodeId: 1 };
    // With growth, each chunk takes far longer than all before it.
    const options = {
      identity,
      incarnation: new Uint8Array(16).fill(1),
      now: () => (ms *= growth),
    };
    const { wal } = await openWal(disk, options);
    const lengths = Array.from({ length: 30 }, (_, at) => (at === 20 ? 700_000 : 100_000));
    for (const [at, length] of lengths.entries()) {
      const entry = newEntry({ term: 1, index: at + 1 }, "command", new Uint8Array(length));
      await wal.append({ entries: [entry], hardState: { term: 1, vote: 1, commitIndex: 0 } });
    }
    await wal.close();
    const { storage } = await openWal(disk, options);
    expect(storage.entries.map(({ data }) => data.length)).toEqual(lengths);
    fileCounts.push((await disk.list()).length);
  }
  expect(fileCounts[1]).toBeGreaterThan(fileCounts[0] ?? Infinity);
});
