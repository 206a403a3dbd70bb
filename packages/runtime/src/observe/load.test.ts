import { expect, test } from "vitest";
import { LoadRing, sampleCountMax } from "./load.ts";

test("LoadRing tells each second once it is over, idle ones too", () => {
  let now = 7_400;
  const ring = new LoadRing(() => now);
  ring.countApplied(2);
  ring.countApplied(3);
  for (const ms of [9, 1, 2]) ring.addSync(ms);
  expect(ring.since(0)).toEqual([]);
  now = 9_000;
  ring.addWrite(1.234_56);
  now = 10_999;
  expect(ring.since(0)).toEqual([
    { atMs: 7_000, appliedCount: 5, syncMs: 2, syncMsMax: 9 },
    { atMs: 8_000, appliedCount: 0 },
    { atMs: 9_000, appliedCount: 0, writeMs: 1.235, writeMsMax: 1.235 },
  ]);
  expect(ring.since(9_000).map(({ atMs }) => atMs)).toEqual([9_000]);
  expect(ring.since(Number.MAX_SAFE_INTEGER)).toEqual([]);
});

test("LoadRing keeps five minutes, and does not take an earlier lap for the present one", () => {
  let now = 0;
  const ring = new LoadRing(() => now);
  ring.countApplied(1);
  now = sampleCountMax * 1000;
  expect(ring.since(0)[0]).toEqual({ atMs: 0, appliedCount: 1 });
  ring.countApplied(1);
  now = 1_000_000_000;
  const samples = ring.since(0);
  expect(samples).toHaveLength(sampleCountMax);
  expect(samples.filter(({ appliedCount }) => appliedCount > 0)).toEqual([]);
});

test("LoadRing takes the median from all of a busy second, and misses no longest duration", () => {
  let now = 0;
  const ring = new LoadRing(() => now);
  for (let ms = 0; ms < 10_000; ms++) ring.addWrite(ms === 4_321 ? 77_777 : ms);
  now = 1000;
  const [{ writeMs = 0, writeMsMax } = {}] = ring.since(0);
  expect(Math.abs(writeMs - 5_000)).toBeLessThan(100);
  expect(writeMsMax).toBe(77_777);
});
