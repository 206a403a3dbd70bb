import { expect, test } from "vitest";
import { ManualClock } from "../testing.ts";
import { DiskMonitor } from "./monitor.ts";

test("DiskMonitor tells that a write takes longer than it may, until it ends", () => {
  const monitor = new DiskMonitor(40, new ManualClock(), { add: () => {} });
  monitor.onTicks(100);
  expect(monitor.isStuck).toBe(false);
  monitor.onBegun();
  monitor.onTicks(40);
  expect(monitor.isStuck).toBe(false);
  monitor.onTicks(1);
  expect(monitor.isStuck).toBe(true);
  monitor.onEnded();
  expect(monitor.isStuck).toBe(false);
});

test("DiskMonitor counts each write from its beginning", () => {
  const monitor = new DiskMonitor(40, new ManualClock(), { add: () => {} });
  monitor.onBegun();
  monitor.onTicks(50);
  monitor.onEnded();
  monitor.onBegun();
  monitor.onTicks(40);
  expect(monitor.isStuck).toBe(false);
});
