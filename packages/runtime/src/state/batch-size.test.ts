import { SeededRandom } from "../testing/seeded-random.ts";
import { expect, test } from "vitest";
import { BatchSize } from "./batch-size.ts";

/** Applies a burst of `total` commands, and returns how long each call took. */
function burst(size: BatchSize, total: number, costOf: (count: number) => number): number[] {
  const times: number[] = [];
  for (let left = total; left > 0;) {
    const count = Math.min(left, size.countMax);
    const ms = costOf(count);
    size.onCall(count, ms);
    times.push(ms);
    left -= count;
  }
  return times;
}

test("commands that cost 5 ms each come in calls of about the target time", () => {
  const times = burst(new BatchSize(50), 6000, (count) => 5 * count);
  expect(Math.max(...times)).toBe(50);
  // One call in sixteen has a single command, to measure the cost of a call.
  expect(times.length).toBeLessThanOrEqual(640);
});

test.each([1, 5, 45, 200, 2000])(
  "a cost of %i ms for each call does not keep calls small",
  (ms) => {
    const size = new BatchSize(50);
    const singles = (): void => {
      for (let count = 0; count < 50; count++) size.onCall(1, ms);
    };
    singles();
    expect(burst(size, 600, () => ms).length).toBeLessThanOrEqual(6);
    singles();
    expect(burst(size, 600, () => ms)).toHaveLength(1);
  },
);

test.each([10, 200])("syncs of about %i ms that vary threefold are not multiplied", (ms) => {
  const random = new SeededRandom(1);
  const size = new BatchSize(50);
  const costOf = (): number => ms * (0.5 + random.uint32() / 2 ** 32);
  const calls = Array.from({ length: 1000 }, () =>
    burst(size, 1 + (random.uint32() % 500), costOf),
  );
  expect(calls.flat().length).toBeLessThan(1200);
});

test("calls grow again when a cost for each command has become a cost for each call", () => {
  const size = new BatchSize(50);
  burst(size, 100, (count) => 200 * count);
  expect(size.countMax).toBeLessThanOrEqual(2);
  expect(burst(size, 10_000, () => 200).length).toBeLessThan(30);
});

test("one costly command is enough to shrink the calls of a state machine that was fast", () => {
  const size = new BatchSize(50);
  burst(size, 10_000, (count) => count / 1000);
  burst(size, 1, () => 0.001);
  burst(size, 1, () => 5);
  expect(size.countMax).toBe(10);
});

test.each([1, 100])("%i calls that skip their sync do not keep later calls small", (count) => {
  const size = new BatchSize(50);
  burst(size, 600, () => 300);
  for (let call = 0; call < count; call++) size.onCall(1, 0);
  size.onCall(1, 300);
  expect(burst(size, 600, () => 300).length).toBeLessThanOrEqual(count === 1 ? 1 : 4);
});

test("a costly call that does not block spends most of its time on commands", () => {
  const size = new BatchSize(12.5);
  for (let call = 0, count = 1; call < 10; call++, count = size.countMax) {
    size.onCall(count, 100 + 20 * count, false);
  }
  expect(20 * size.countMax).toBeGreaterThan(3 * 100);
});

test.each([
  [60, 0],
  [25, 1],
])("a lone command that was delayed to %i ms causes %i long calls", (delayedMs, longCount) => {
  const size = new BatchSize(50);
  size.onCall(1, 0.3);
  size.onCall(1, delayedMs);
  size.onCall(2, 20);
  const times = burst(size, 2000, (count) => 10 * count);
  expect(times.filter((ms) => ms > 250)).toHaveLength(longCount);
});

test("one slow command in a call does not hide the cost of a call", () => {
  const size = new BatchSize(50);
  size.onCall(1, 250, false);
  size.onCall(5, 1250, false);
  size.onCall(2, 240, false);
  expect(size.countMax).toBeGreaterThan(100);
});

test("calls grow again after lone slow commands", () => {
  const size = new BatchSize(50);
  for (let call = 0; call < 3; call++) size.onCall(1, 6000, false);
  for (let call = 0; call < 3; call++) size.onCall(size.countMax, 1500, false);
  expect(size.countMax).toBeGreaterThan(100);
});

test.each([2, 3, 6])(
  "calls grow again soon after %i calls that each met a slow command",
  (slowCount) => {
    const size = new BatchSize(50);
    size.onCall(1, 1500, false);
    for (let call = 0; call < slowCount; call++) {
      size.onCall(Math.min(4, size.countMax), 3500, false);
    }
    for (let call = 0; call < slowCount; call++) size.onCall(size.countMax, 1500, false);
    expect(size.countMax).toBeGreaterThan(100);
  },
);

test("commands that are all slow come in calls of two at intervals that double", () => {
  const size = new BatchSize(50);
  const pairs: number[] = [];
  size.onCall(1, 1500, false);
  size.onCall(4, 6000, false);
  for (let call = 0; call < 50; call++) {
    if (size.countMax > 1) pairs.push(call);
    size.onCall(size.countMax, 1500 * size.countMax, false);
  }
  expect(pairs).toEqual([0, 1, 3, 7, 15, 31, 47]);
});
