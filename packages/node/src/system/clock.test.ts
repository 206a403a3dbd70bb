import { expect, onTestFinished, test, vi } from "vitest";
import { NodeClock } from "./clock.ts";

test("a timer whose delay is not a number fires at once, as with setTimeout", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const callback = vi.fn<() => void>();
  new NodeClock().setTimer(Number.NaN, callback);
  vi.runOnlyPendingTimers();
  expect(callback).toHaveBeenCalledOnce();
  expect(vi.getTimerCount()).toBe(0);
});
