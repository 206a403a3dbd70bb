import { performance } from "node:perf_hooks";
import { setTimeout as delay } from "node:timers/promises";

/**
 * Polls until `condition` holds; throws, naming `what`, if it does not within `deadlineMs`. The longer a look
 * takes and the wait has lasted, the longer the pause, to leave the processor to those it waits for. It works
 * while a test has stopped the clock.
 */
export async function until(
  what: string,
  condition: () => boolean | Promise<boolean>,
  deadlineMs = 60_000,
): Promise<void> {
  const deadline = performance.now() + deadlineMs;
  for (let pauseMs = 5; ; pauseMs = Math.min(30, pauseMs + 1)) {
    const start = performance.now();
    if (await condition()) return;
    const end = performance.now();
    if (end > deadline) throw new Error(`not within ${deadlineMs} ms: ${what}`);
    await delay(Math.min(100, pauseMs + 3 * (end - start)));
  }
}
