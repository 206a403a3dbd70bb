import { idOf, isMissed, isSameSchedule } from "./moves.ts";
import { type Heartbeat, type JobState, never, type SeenHeartbeat } from "./records.ts";
import type { JobSettings } from "./settings.ts";

/**
 * Whether other processes might decide differently if `fresh` replaced the `stored` heartbeat of this
 * process. Apart from roll calls, a heartbeat is written only then, so an idle job writes nothing.
 */
export function isOutdated(
  job: JobSettings,
  state: JobState | undefined,
  stored: SeenHeartbeat,
  fresh: Heartbeat,
): boolean {
  const { time } = fresh;
  if (time < stored.time) return true;
  if (stored.asks !== fresh.asks || stored.isLeaving !== fresh.isLeaving) return true;
  const published = new Set(stored.ended?.map(idOf));
  if (fresh.ended?.some((one) => !published.has(idOf(one)))) return true;
  if (state === undefined || !isSameSchedule(state, job)) return false;
  // A later time matters only if a slot has become due, or too late, in between.
  const slot = state.nextSlot;
  if (isMissed(job, slot, time) !== isMissed(job, slot, stored.time)) return true;
  return stored.time < slot && Math.min(slot, job.slotAfter(stored.time) ?? never) <= time;
}
