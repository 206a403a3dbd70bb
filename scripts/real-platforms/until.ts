import { setTimeout as sleep } from "node:timers/promises";

/** This only ends a wait that would never succeed, so it is many times what any wait takes on two cores. */
const deadlineMs = 300_000;

/**
 * Calls `attempt` until it resolves with something other than `false` or `undefined`, and resolves with that.
 * A rejection counts as `false`, and becomes the cause of the error at the deadline.
 */
export async function until<Result>(
  what: string,
  attempt: () => Promise<Result | false | undefined> | Result | false | undefined,
  pauseMs = 500,
): Promise<Result> {
  const endsAt = performance.now() + deadlineMs;
  let cause: unknown;
  while (performance.now() < endsAt) {
    try {
      const result = await attempt();
      if (result !== false && result !== undefined) return result;
    } catch (error) {
      cause = error;
    }
    await sleep(pauseMs);
  }
  throw new Error(`waited ${deadlineMs / 1000} s until ${what}`, { cause });
}
