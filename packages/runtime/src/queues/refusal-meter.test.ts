import { expect, test } from "vitest";
import { RefusalMeter } from "./refusal-meter.ts";

/** A meter that has seen so many refusals in each second, beside `servedCount` served commands. */
function meterOf(counts: readonly number[], servedCount = 50): RefusalMeter {
  const meter = new RefusalMeter();
  for (const [second, count] of counts.entries()) {
    for (let place = 0; place < count; place++) meter.onRefused(1, 1000 * second);
    meter.onServed(servedCount, 1000 * second + 500);
  }
  return meter;
}

test.each([
  ["many in each second", [20, 20, 20, 20], 4000],
  ["a few in each second", [4, 4, 4, 4], 0],
  ["one burst", [5000, 1, 1, 1], 1000],
  ["one second with few", [20, 20, 1, 20], 4000],
  ["two seconds with few", [20, 1, 1, 20], 1000],
  ["none in the last second", [20, 20, 20, 0], 3000],
  ["none in the last two seconds", [20, 20, 0, 0], 0],
])("the time of refusals, given %s", (_, counts, ms) => {
  expect(meterOf(counts).refusingMs(4000)).toBe(ms);
});

test("refusals do not count while nothing is served", () => {
  expect(meterOf([20, 20, 20, 20], 0).refusingMs(4000)).toBe(0);
});

test("the refusals of a queue in front count for two seconds", () => {
  const meter = new RefusalMeter();
  meter.onRefusedAhead(4000, 9000);
  expect([11_000, 11_001].map((now) => meter.refusingMs(now))).toEqual([4000, 0]);
});
