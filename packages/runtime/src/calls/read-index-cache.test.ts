import { expect, test } from "vitest";
import { ReadIndexCache } from "./read-index-cache.ts";
import { ManualClock } from "../testing.ts";

const driftMax = 0.1;
const partingMsMax = 25;

function newBench() {
  const clock = new ManualClock();
  return { clock, evidence: new ReadIndexCache(clock, { driftMax, partingMsMax }) };
}

test("ReadIndexCache is as old as a slow clock may hide, and as two clocks may differ", () => {
  const { clock, evidence } = newBench();
  expect(evidence.newest()).toBeUndefined();
  const began = evidence.moment();
  clock.advance(90);
  evidence.note({ began, index: 7 });
  expect(evidence.newest()).toEqual({ index: 7, ageMs: 90 / 0.9 + 50 });
});

test("ReadIndexCache keeps the newest fact, in whatever order they are confirmed", () => {
  const { clock, evidence } = newBench();
  const first = evidence.moment();
  clock.advance(10);
  const second = evidence.moment();
  evidence.note({ began: second, index: 2 });
  evidence.note({ began: first, index: 1 });
  expect(evidence.newest()?.index).toBe(2);
});

test.each([
  ["a machine that was suspended", 26],
  ["a clock that was set back", -26],
])("ReadIndexCache is void after %s", (_, ms) => {
  const { clock, evidence } = newBench();
  const began = evidence.moment();
  evidence.note({ began, index: 1 });
  clock.setWall(ms);
  expect(evidence.newest()).toBeUndefined();
  // Even if the clocks agree again later, and for what began before.
  clock.setWall(-ms);
  expect(evidence.newest()).toBeUndefined();
  clock.advance(1);
  evidence.note({ began, index: 1 });
  expect(evidence.newest()).toBeUndefined();
  evidence.note({ began: evidence.moment(), index: 2 });
  expect(evidence.newest()?.index).toBe(2);
});

test.each([25, -25])("ReadIndexCache stands clocks that differ by %d ms", (ms) => {
  const { clock, evidence } = newBench();
  evidence.note({ began: evidence.moment(), index: 1 });
  clock.setWall(ms);
  expect(evidence.newest()?.index).toBe(1);
});

test("ReadIndexCache sums up short suspensions", () => {
  const { clock, evidence } = newBench();
  evidence.note({ began: evidence.moment(), index: 1 });
  clock.suspend(20);
  expect(evidence.newest()).toBeDefined();
  clock.suspend(20);
  expect(evidence.newest()).toBeUndefined();
});

test("ReadIndexCache is void after a pause, also what was asked for before it", () => {
  const { clock, evidence } = newBench();
  const began = evidence.moment();
  evidence.note({ began, index: 1 });
  clock.advance(1);
  evidence.onPause();
  expect(evidence.newest()).toBeUndefined();
  evidence.note({ began, index: 2 });
  expect(evidence.newest()).toBeUndefined();
  evidence.note({ began: evidence.moment(), index: 3 });
  expect(evidence.newest()?.index).toBe(3);
});
