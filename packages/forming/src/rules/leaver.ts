// The last voters wait for up to `leaveWaitMs` for a newcomer that is catching up, for any member that
// has been silent for less than 10 s, and after a platform's signal for an instance that has yet to
// start. A voter without a leader waits for an election while it is connected to a majority. Without a
// majority, it waits for nobody if its directory lasts, and for half a second with `local`. If it has
// to end with its vote, it warns, unless its directory lasts, or the whole group ends with a final backup.
//
// A leaver reports at once, and again until the leader says that it may go. The leader waits 30 ms for other
// leavers, replaces them all in one change, and answers once a majority knows of that change. The leaver
// stays a learner until its connection ends, so its store works while the application drains. A platform that
// drains a machine starts the replacements only afterwards, which is why the last voters wait for them.
//
// Leaving itself is not written to the log. An entry would need a change of its own before the one that
// matters, and a new leader learns of all leavers from their next reports, which it awaits before it decides.
import type { Policy } from "./policy.ts";

/** A *leaver*: a member that is shutting down, and has asked its leader for permission to end. */
export interface Leaver {
  readonly policy: Pick<Policy, "kind" | "leaveWaitMs" | "desertedMs" | "dataDirLasts">;
  readonly waitedMs: number;
  readonly mayGo: boolean;
  /** Whether a leader has let the member go before, so that it only asks for the sake of a newcomer. */
  readonly wasReleased: boolean;
  readonly isCaughtUp: boolean;
  /** Whether the group depends on the member, which votes, or is needed by the lease record. */
  readonly isNeeded: boolean;
  readonly isLeaderless: boolean;
  readonly reachesMajority: boolean;
  /** Whether the platform is ending the instance, and will start a replacement. */
  readonly isEvicted: boolean;
}

/** What a leaver does next. It ends with a warning if it is `overdue` or `cut-off`. */
export type LeaverStep =
  | "wait"
  /** Its leader has let it go. */
  | "released"
  /** Waiting would not help, and the group loses nothing. */
  | "futile"
  /** It has a leader, but nobody has taken its place in time. */
  | "overdue"
  /** No leader can take its vote from it. */
  | "cut-off";

/** Decides whether a leaver goes on waiting. */
export function stepOfLeaver(leaver: Leaver): LeaverStep {
  const { policy, waitedMs, wasReleased, isNeeded, isLeaderless, reachesMajority } = leaver;
  // A learner that has caught up waits too: it may be promoted until the leader knows that it is leaving.
  if (!leaver.isCaughtUp && !isNeeded) return "futile";
  if (leaver.mayGo) return "released";
  const isDeserted = !reachesMajority && (wasReleased || waitedMs >= policy.desertedMs);
  const isOverdue = waitedMs >= policy.leaveWaitMs;
  if (!isDeserted && !isLeaderless) return isOverdue ? "overdue" : "wait";
  if (!isNeeded || policy.dataDirLasts) return "futile";
  // A majority may be about to elect a leader. On a machine that is being drained, the others may only be
  // slow.
  if (!isDeserted && !isOverdue && (reachesMajority || leaver.isEvicted)) return "wait";
  // Local processes that are stopped together lose one another, and their folders keep all data.
  return wasReleased || (policy.kind === "folders" && !isLeaderless) ? "futile" : "cut-off";
}
