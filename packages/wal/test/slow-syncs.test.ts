import { newEntry } from "@quorate/core";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { openWal } from "../src/log/open.ts";
import { TimedDisk } from "./timed-disk.ts";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "Date"] }));
afterEach(() => void vi.useRealTimers());

const fastBytesPerMs = 500_000;

/**
 * Appends `count` batches of `bytes` to a new log, one after the other, and returns what that has cost. A
 * log that is not `isPaced` has no clock, and fills its files in the largest chunks.
 */
async function costOf(disk: TimedDisk, count: number, bytes: number, isPaced: boolean) {
  const appendAll = async () => {
    const { wal } = await openWal(disk, {
      identity: { clusterId: "test", nodeId: 1 },
      incarnation: new Uint8Array(16).fill(1),
      ...(isPaced && { now: () => Date.now() }),
    });
    const data = new Uint8Array(bytes);
    const hardState = { term: 1, vote: 1, commitIndex: 0 };
    const times: number[] = [];
    for (let index = 1; index <= count; index++) {
      const beganAt = Date.now();
      await wal.append({ entries: [newEntry({ term: 1, index }, "command", data)], hardState });
      times.push(Date.now() - beganAt);
    }
    await wal.close();
    return { syncCount: disk.syncCount, times };
  };
  const [cost] = await Promise.all([appendAll(), vi.runAllTimersAsync()]);
  return cost;
}

test.each([
  [1, 10_000_000],
  [10, 1_000_000],
  [100, 100_000],
  [12, 4_000_000],
])("with syncs of 300 ms, pacing adds no sync to %i batches of %i bytes", async (count, bytes) => {
  const cost = (isPaced: boolean) =>
    costOf(new TimedDisk(300, fastBytesPerMs), count, bytes, isPaced);
  expect((await cost(true)).syncCount).toBe((await cost(false)).syncCount);
});

test("with slow syncs and plenty of room, only the first round of a burst waits for a file", async () => {
  const appendAll = async (): Promise<number[]> => {
    const { wal } = await openWal(new TimedDisk(300, fastBytesPerMs), {
      identity: { clusterId: "test", nodeId: 1 },
      incarnation: new Uint8Array(16).fill(1),
      now: () => Date.now(),
    });
    wal.limitSegments(2 ** 30);
    const times: number[] = [];
    for (const [place, bytes] of [10, 10, 1e6, 3e6, 4e6, 4e6].entries()) {
      const beganAt = Date.now();
      const entry = newEntry({ term: 1, index: place + 1 }, "command", new Uint8Array(bytes));
      await wal.append({ entries: [entry], hardState: { term: 1, vote: 1, commitIndex: 0 } });
      times.push(Date.now() - beganAt);
    }
    await wal.close();
    return times;
  };
  const [times] = await Promise.all([appendAll(), vi.runAllTimersAsync()]);
  expect(times.slice(2).map((ms) => Math.floor(ms / 300))).toEqual([3, 1, 1, 1]);
});

test("on a disk that writes 2 MB a second, no small append waits long for a new file", async () => {
  const longestMs = async (isPaced: boolean): Promise<number> =>
    Math.max(...(await costOf(new TimedDisk(3, 2000), 500, 10_000, isPaced)).times);
  expect(await longestMs(true)).toBeLessThan(150);
  expect(await longestMs(false)).toBeGreaterThan(1000);
});
