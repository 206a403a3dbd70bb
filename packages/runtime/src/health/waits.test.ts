import { expect, test } from "vitest";
import { ManualClock } from "../testing.ts";
import { type Loss, FailbackDelays } from "./waits.ts";

/** The waits of a host, on which the nodes 10 to 19 are those of host 1. */
function begin() {
  const clock = new ManualClock();
  const waits = new FailbackDelays(clock, (id) => Math.floor(id / 10));
  const loseAndReturn = (loss: Loss): number => {
    waits.onLoss(10, loss, clock.now());
    const ms = waits.waitMs(10);
    clock.advance(ms);
    return ms;
  };
  return { clock, waits, loseAndReturn };
}

test("the wait doubles with each loss, and is short again after ten good minutes", () => {
  const { clock, loseAndReturn } = begin();
  expect([1, 2, 3].map(() => loseAndReturn("failure"))).toEqual([2000, 4000, 8000]);
  clock.advance(599_000);
  expect(loseAndReturn("failure")).toBe(16_000);
  clock.advance(601_000);
  expect(loseAndReturn("failure")).toBe(2000);
});

test("one outage is one loss, however many groups it moves", () => {
  const { clock, waits } = begin();
  for (let id = 10; id < 20; id++) {
    clock.advance(3000);
    waits.onLoss(id, "slowness", 0);
  }
  expect([waits.waitMs(15), waits.waitMs(20)]).toEqual([2000, 0]);
});

test("a failure begins the wait anew, but only that of a member that has lost a leadership", () => {
  const { clock, waits } = begin();
  waits.onLoss(10, "failure", 0);
  clock.advance(1500);
  for (const id of [10, 20]) waits.onFailure(id);
  expect([waits.waitMs(10), waits.waitMs(20)]).toEqual([2000, 0]);
});

test("a member that is slow again after its return waits for ten minutes", () => {
  const { loseAndReturn } = begin();
  expect([loseAndReturn("slowness"), loseAndReturn("slowness")]).toEqual([2000, 600_000]);
});
