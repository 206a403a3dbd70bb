import type { Ticks } from "@quorate/core";

/**
 * Whether a node whose disk has been full for `fullTicks` stays silent, so that one with free space takes over: a
 * leader starts no reads, since confirming them takes heartbeats, which would reset the followers' election timers, and
 * nobody campaigns. This lasts for three election timeouts, in which an election almost certainly succeeds.
 * A leader that was not replaced in that time still leads because the other disks are full, too. It then
 * serves reads, and gives the others another chance every time ten times as long has passed, unless it
 * `isNeeded`: a follower is receiving a snapshot, and would have to start again with the next leader.
 */
export function isSilent(
  fullTicks: Ticks,
  electionTimeoutTicks: Ticks,
  isNeeded: boolean,
): boolean {
  const silentTicks = 3 * electionTimeoutTicks;
  if (fullTicks < silentTicks) return true;
  return fullTicks % (10 * silentTicks) < silentTicks && !isNeeded;
}
