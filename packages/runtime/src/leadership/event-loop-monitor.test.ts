import { expect, test } from "vitest";
import { EventLoopMonitor } from "./event-loop-monitor.ts";
import { ManualClock } from "../testing.ts";

test("EventLoopMonitor tells a lag once ticks were late three times within the window", () => {
  const clock = new ManualClock();
  const monitor = new EventLoopMonitor(clock, 900, 30_000);
  const late = (afterMs: number, lateMs: number): boolean => {
    clock.pause(afterMs);
    monitor.onTicks(lateMs);
    return monitor.takeLag();
  };
  expect([late(0, 901), late(10_000, 901), late(10_000, 900), late(0, 0)]).toEqual([
    false,
    false,
    false,
    false,
  ]);
  // The first delay has been forgotten by now.
  expect(late(10_000, 901)).toBe(false);
  expect(late(5000, 5000)).toBe(true);
  expect([late(0, 901), late(0, 901), late(0, 901)]).toEqual([false, false, true]);
});
