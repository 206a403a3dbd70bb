import { onTestFinished, vi } from "vitest";
import { GuestClock, NodeClock } from "../src/system/clock.ts";
import { UnfakedClock } from "../src/system/unfaked-clock.ts";

/** How long a member waits between two looks at the jobs, in milliseconds. */
const lookMs = 30_000;

/** The key and the value of a job whose slot was due long ago, and which no process schedules. */
export const unscheduledJob = {
  key: "_quorate/jobs/report/",
  value: JSON.stringify({ cron: "* * * * *", timezone: "UTC", nextSlot: 0, spent: [], open: [] }),
} as const;

/** Until the test is over, members that start in this process look at the jobs every 10 ms. */
export function hastenLooksAtJobs(): void {
  // These are the clocks of a server, of a store on disk, and of a store in memory.
  for (const { prototype } of [NodeClock, GuestClock, UnfakedClock]) {
    const { setTimer } = prototype;
    const spy = vi.spyOn(prototype, "setTimer");
    spy.mockImplementation(function (this: unknown, delayMs, callback) {
      return setTimer.call(this, delayMs === lookMs ? 10 : delayMs, callback);
    });
    onTestFinished(() => spy.mockRestore());
  }
}
