import { expect, test } from "vitest";
import { calmWholePlan } from "../plan/plan.ts";
import { DiskTroubles } from "./disk-troubles.ts";

const second = 1e6;
const waits = "Node 1 cannot take a snapshot: it has waited 2 s for the disk.";
const isFull = "Node 1 cannot take a snapshot: 3 attempts have failed in 2 s (disk_full: no room).";

/** With this plan, a process has twelve seconds to warn. */
function newTroubles() {
  const timeline = { now: 0 };
  const plan = { ...calmWholePlan, snapshotStallMs: 1000, tickMs: 100, electionTimeoutTicks: 10 };
  const troubles = new DiskTroubles(timeline, plan);
  const explainedAt = (seconds: number): readonly string[] => {
    timeline.now = seconds * second;
    return [waits, isFull].filter((message) => troubles.explains(message));
  };
  return { troubles, explainedAt };
}

test("a sound disk explains no warning", () => {
  const { troubles, explainedAt } = newTroubles();
  troubles.setFull(false);
  expect(explainedAt(0)).toEqual([]);
});

test("a delayed call explains a wait for the disk, but not for ever", () => {
  const { troubles, explainedAt } = newTroubles();
  troubles.onDelayed(10 * second);
  expect(explainedAt(22)).toEqual([waits]);
  expect(troubles.explains("it has waited 2 s for the next chunk of `save`.")).toBe(false);
  expect(explainedAt(23)).toEqual([]);
});

test("a full disk explains snapshots that do not fit, but not for ever", () => {
  const { troubles, explainedAt } = newTroubles();
  troubles.setFull(true);
  expect(explainedAt(100)).toEqual([isFull]);
  troubles.setFull(false);
  expect(explainedAt(112)).toEqual([isFull]);
  expect(explainedAt(113)).toEqual([]);
});

test("a pause postpones a warning, but revives no trouble that was over", () => {
  const { troubles, explainedAt } = newTroubles();
  troubles.onDelayed(second);
  troubles.onPause();
  expect(explainedAt(100)).toEqual([]);
  troubles.onResume();
  expect(explainedAt(112)).toEqual([waits]);
  expect(explainedAt(113)).toEqual([]);
  troubles.onPause();
  expect(explainedAt(200)).toEqual([]);
  troubles.onResume();
  expect(explainedAt(200)).toEqual([]);
});
