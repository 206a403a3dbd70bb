import { vi } from "vitest";

/**
 * Runs `work` while no timeout ends and `performance.now()` stands still, unless it calls `advance`. Sockets,
 * files, `until` and the pauses of `node:timers/promises` go on. Timers that are set meanwhile never fire
 * afterwards, so no replica may be running.
 */
export async function withStoppedClock(
  work: (advance: (ms: number) => void) => Promise<void>,
): Promise<void> {
  vi.useFakeTimers({
    toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "performance"],
  });
  try {
    await work((ms) => void vi.advanceTimersByTime(ms));
  } finally {
    vi.useRealTimers();
  }
}
