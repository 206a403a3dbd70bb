import { expect, test } from "vitest";
import { EventLoopMonitor } from "./event-loop-monitor.ts";
import { ManualClock } from "../testing.ts";

test("EventLoopMonitor counts the ticks that were too late within the window", () => {
  const clock = new ManualClock();
  const monitor = new EventLoopMonitor(clock, 900, 30_000);
  const late = (afterMs: number, lateMs: number): number => {
    clock.pause(afterMs);
    monitor.onTicks(lateMs);
    return monitor.lateCount;
  };
  expect([late(0, 901), late(10_000, 901), late(10_000, 900), late(0, 0)]).toEqual([1, 2, 2, 2]);
  // The first delay has been forgotten by now.
  expect(late(10_000, 901)).toBe(2);
  expect(late(5000, 5000)).toBe(3);
  expect(late(30_000, 0)).toBe(0);
});
