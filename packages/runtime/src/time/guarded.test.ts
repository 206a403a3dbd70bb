import { expect, test } from "vitest";
import { ManualClock } from "../testing.ts";
import { guarded } from "./guarded.ts";

test("a function that always throws is called every time, and warned of once a minute", () => {
  const clock = new ManualClock();
  const warnedAt: number[] = [];
  let callCount = 0;
  const fail = (): never => {
    throw new Error(`call ${++callCount}`);
  };
  const call = guarded(clock, fail, () => warnedAt.push(clock.now()));
  for (; clock.now() < 130_000; clock.advance(10_000)) expect(call()).toBeUndefined();
  expect([callCount, warnedAt]).toEqual([13, [0, 60_000, 120_000]]);
});
