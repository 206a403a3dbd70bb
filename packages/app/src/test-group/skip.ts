import type { Routine } from "@quorate/runtime";
import { skippedRenewalsOf } from "@quorate/store";
import type { Timeline } from "./clock.ts";
import type { TestProcess } from "./process.ts";

/** A group that is calm, and has nothing to do at this moment. */
export interface Scene {
  readonly timeline: Timeline;
  /** The processes that have not ended and are not paused. */
  readonly running: readonly TestProcess[];
  /**
   * The running processes that are in touch with the leader. The list is empty if there is no
   * leader.
   */
  readonly majority: readonly TestProcess[];
}

/**
 * Moves the time, up to `limit`, over a stretch in which there would be only routine: ticks, heartbeats, and
 * renewals that would succeed. It ends at the first other timer, or where a lease runs out that is not
 * renewed. Returns false, and does nothing, unless that is after the `next` timer.
 */
export function skip({ timeline, running, majority }: Scene, next: number, limit: number): boolean {
  const renewals = majority.flatMap(({ member }) => (member && skippedRenewalsOf(member)) ?? []);
  const routines: Routine[] = [];
  const kept = new Set<string>();
  let end = limit;
  for (const process of running) {
    const isServed = majority.includes(process);
    const isRenewed = (lease: string): boolean =>
      isServed && renewals.some((one) => one.wouldRenew(lease));
    for (const timer of process.clock.timers) {
      const { at, routine } = timer;
      const { lease, asks = false } = routine ?? {};
      const wouldFail = lease === undefined ? asks && !isServed : !isRenewed(lease);
      if (routine === undefined || wouldFail) {
        end = Math.min(end, process.clock.dueAt(timer));
        continue;
      }
      // A majority goes tick by tick while anything is overdue. Elsewhere, ticks would not help.
      const until = Math.ceil(routine.until?.() ?? Infinity);
      end = Math.min(end, isServed ? until : Math.max(at, until));
      routines.push(routine);
      if (lease !== undefined) kept.add(lease);
    }
  }
  for (const one of renewals) end = Math.min(end, Math.ceil(one.dueAt(kept)));
  if (end <= next) return false;
  const skippedMs = end - timeline.now;
  timeline.now = end;
  for (const one of renewals) one.renew(kept);
  for (const routine of routines) routine.onSkipped?.(skippedMs);
  return true;
}
