import { expect, test } from "vitest";
import { PriorityDelay } from "./priority.ts";

test("PriorityDelay is due after a while of leading, and ever later after each attempt", () => {
  const rule = new PriorityDelay(10);
  const waits: number[] = [];
  const untilDue = (): void => {
    let ticks = 0;
    for (; !rule.isDue; ticks++) rule.onTicks(1, true);
    waits.push(ticks);
    rule.onAttempt();
  };
  rule.onTicks(1, true);
  for (let attempt = 0; attempt < 9; attempt++) untilDue();
  expect(waits).toEqual([100, 200, 400, 800, 1600, 3200, 6400, 6400, 6400]);
  // Attempts from long ago do not count, but a leader still leads for a while first.
  rule.onTicks(12_801, false);
  rule.onTicks(1, true);
  untilDue();
  untilDue();
  expect(waits.slice(9)).toEqual([100, 200]);
});
