import { scheduler } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { nextIteration, UnfakedClock } from "./unfaked-clock.ts";

test("a clock leaves no wait behind once its last timer is cancelled", async () => {
  const prototype = Object.getPrototypeOf(scheduler) as typeof scheduler;
  const wait = vi.spyOn(prototype, "wait");
  const timer = new UnfakedClock().setTimer(600_000, () => {});
  const [, options] = wait.mock.calls.at(-1) ?? [];
  await nextIteration();
  expect(options?.signal?.aborted).toBe(false);
  timer.cancel();
  await nextIteration();
  expect(options?.signal?.aborted).toBe(true);
});
