/** A member that has asked its leader to let it go. */
export interface Leaver {
  readonly waitedMs: number;
  readonly leaveWaitMs: number;
  /** After this long, the wait goes on only while a majority of the voters is connected. */
  readonly desertedMs: number;
  readonly mayGo: boolean;
  readonly isCaughtUp: boolean;
  readonly isVoter: boolean;
  readonly isLeaderless: boolean;
  readonly reachesMajority: boolean;
  /** Whether the platform is ending the instance, and its directory ends with it. */
  readonly isEvictedForGood: boolean;
}

/**
 * Decides whether a leaver goes on waiting. Otherwise it was `released` by its leader, finds the wait
 * `futile`, or is `overdue`.
 */
export function stepOfLeaver(leaver: Leaver): "wait" | "released" | "futile" | "overdue" {
  const { waitedMs, isVoter } = leaver;
  // A learner that has caught up waits too: it may be promoted until the leader knows that it is leaving.
  if (!leaver.isCaughtUp && !isVoter) return "futile";
  if (leaver.mayGo) return "released";
  const isDeserted = waitedMs >= leaver.desertedMs && !leaver.reachesMajority;
  // On a machine that is being drained, the others may only be slow. The data must not end with this voter.
  const mustStay = leaver.isEvictedForGood && isVoter;
  if (isDeserted || (leaver.isLeaderless && !mustStay)) return "futile";
  return waitedMs >= leaver.leaveWaitMs ? "overdue" : "wait";
}
