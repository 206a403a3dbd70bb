import { newEntry } from "@quorate/core";
import { expect, test } from "vitest";
import { openWal } from "../log/open.ts";
import { MemoryDisk } from "../testing/memory-disk.ts";
import { FillPace } from "./fill-pace.ts";

const size = 16 * 1024 * 1024;

/** Fills a file on a disk with these costs. */
function fill(syncMs: number, bytesPerMs: number, bytesMin = 0) {
  let now = 0;
  const pace = new FillPace(() => now, bytesMin);
  pace.begin();
  now += syncMs;
  const chunkTimes: number[] = [];
  let bytes = 0;
  for (let chunk = pace.next(0); chunk > 0 && bytes < size; chunk = pace.next(bytes)) {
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
