import { expect, test } from "vitest";
import { ManualClock } from "../testing.ts";
import { DiskMonitor } from "./monitor.ts";

test("DiskMonitor tells that a write takes longer than it may, until it ends", async () => {
  const monitor = new DiskMonitor(40, new ManualClock(), { add: () => {} });
  monitor.onTicks(100);
  expect(monitor.isStuck).toBe(false);
  let end = (): void => {};
  const written = monitor.during(
    new Promise<string>((resolve) => (end = () => resolve("written"))),
  );
  monitor.onTicks(40);
  expect(monitor.isStuck).toBe(false);
  monitor.onTicks(1);
  expect(monitor.isStuck).toBe(true);
  end();
  expect(await written).toBe("written");
  expect(monitor.isStuck).toBe(false);
});

test("DiskMonitor counts each write from its beginning, and passes its error on", async () => {
  const monitor = new DiskMonitor(40, new ManualClock(), { add: () => {} });
  let fail = (_: Error): void => {};
  const written = monitor.during(new Promise<void>((_, reject) => (fail = reject)));
  monitor.onTicks(50);
  fail(new Error("no such disk"));
  await expect(written).rejects.toThrow("no such disk");
  expect(monitor.isStuck).toBe(false);
  void monitor.during(new Promise(() => {}));
  monitor.onTicks(40);
  expect(monitor.isStuck).toBe(false);
});
