import { expect, test } from "vitest";
import { leaderTimes } from "./admission.ts";
import { Window } from "./window.ts";

/** How many commands a leader lets in at once, after single ones that have taken `times` to apply. */
function burstAfter(times: readonly number[]): number {
  let now = 0;
  let ms = 0;
  let index = 0;
  const window = new Window({ now: () => now }, leaderTimes, () => ({
    count: 1,
    commandCount: 1,
    ms,
  }));
  for (ms of times) {
    window.add(++index, 64);
    now += ms;
    window.onDone(index, false);
  }
  while (window.hasRoom(64, 5000)) window.add(++index, 64);
  return window.count;
}

test("one slow command limits the next burst, however many quick ones came before it", () => {
  for (let count = 1; count <= 50; count++) {
    const quick = Array.from({ length: count }, () => 0.1);
    expect(burstAfter(quick)).toBeGreaterThan(500);
    expect(burstAfter([...quick, 100])).toBeLessThan(20);
    expect(burstAfter([...quick, 100, 0.1])).toBeGreaterThan(500);
  }
});

/** The sizes of a follower's rounds under overload, which take 200 ms however many commands they have. */
function roundsWith(refusedCountOf: (count: number) => number): number[] {
  let [now, id] = [0, 0];
  const window = new Window({ now: () => now }, leaderTimes);
  return Array.from({ length: 4 }, () => {
    while (window.hasRoom(10_000, 5000)) window.add(++id, 10_000);
    const { count } = window;
    now += 200;
    for (let left = refusedCountOf(count); left > 0; left--) window.onRefused();
    window.onDone(id, true);
    return count;
  });
}

test("a follower sends about as much as its leader serves, however quickly the rest is refused", () => {
  expect(roundsWith((count) => count - 10).at(-1)).toBeLessThan(20);
});

test("a rare refusal does not keep a follower's window from growing", () => {
  expect(roundsWith(() => 1)).toEqual(roundsWith(() => 0));
});

test("under overload, a disk that syncs twice in a full round writes for four fifths of the time", () => {
  const [syncMs, bytesPerMs, length] = [100, 2000, 10_000];
  let [now, index, writeMs] = [0, 0, 0];
  const window = new Window({ now: () => now }, leaderTimes);
  for (let round = 0; round < 5; round++) {
    window.add(++index, 64);
    now += syncMs;
    window.onDone(index, false);
  }
  for (let round = 0; round < 10; round++) {
    while (window.hasRoom(length, 5000)) window.add(++index, length);
    writeMs = (window.count * length) / bytesPerMs;
    now += 2 * syncMs + writeMs;
    window.onDone(index, true);
  }
  expect(writeMs / (2 * syncMs + writeMs)).toBeGreaterThan(0.8);
});
