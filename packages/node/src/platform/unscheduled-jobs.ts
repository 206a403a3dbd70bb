import { Connection, warnOfUnscheduledJobs } from "@quorate/coordinate";
import { type AbortSignalLike, type Clock, type Replica, whenAborted } from "@quorate/runtime";
import type { StoreMember } from "@quorate/store";
import { GuestClock } from "../system/clock.ts";
import type { Warn } from "../system/warnings.ts";
import { storePlatform } from "./store.ts";

/**
 * Lets `member`, while it leads, warn of jobs that no process schedules, until `stopped` aborts. The
 * timers of `clock` must be able to let the process end.
 */
export function watchJobs(
  member: StoreMember,
  replica: Pick<Replica<never, unknown>, "id" | "status">,
  warn: Warn,
  stopped: AbortSignalLike,
  clock: Clock = new GuestClock(),
): void {
  if (stopped.aborted) return;
  // Format 1 has no jobs.
  const isLeader = (): boolean =>
    replica.status().leader === replica.id && member.status().format.used > 1;
  const platform = storePlatform({ warn, clock });
  const watch = warnOfUnscheduledJobs(new Connection(member, platform), isLeader);
  whenAborted(stopped, () => watch.cancel());
}
