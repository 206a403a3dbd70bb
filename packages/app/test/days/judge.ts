// Not every failed call is harm. These terms leave out what no version could have done better:
//
// - A *write time* is the time of one small write to the idle group, from the caller's member.
// - The *grace* is 4 s and four write times.
// - A call is *exempt* if it overlaps an incident, the start or the end of a fault, or the grace after any of
//   these. A restart lasts until the member has replayed its log. A stall of a disk exempts a call if it
//   lasts for more than a quarter of the call's timeout, and the times of a load that has met a stall are not
//   compared. Calls are exempt in a release too, so a failed call counts only if the same call succeeded
//   there.
// - A release has *served* a load if all its calls succeeded within three quarters of their timeout. A burst
//   counts as served only if its calls took at most a quarter of their timeout, and none was exempt. The
//   loads beside it must have been served too, except those whose timeouts are meant to be too short.
//
// The rules do not know which of two versions is the release. With the sides swapped, they find its losses.
import { at } from "@quorate/core";
import { type Alarm, alarmFactor } from "./alarm.ts";
import { type Day, describeLoad, type Load, type Phase, idleWriteMsOf } from "./day.ts";
import { judgeFault } from "./judge-fault.ts";
import type { Summary } from "./summary.ts";
import { describeTally, failedBeside, hasFailures, type Tally, tallyAt } from "./tally.ts";

/** The mean time of fewer calls than this is too much a matter of chance. */
const meanCountMin = 10;

/** The alarms that the play `ours` raises beside `theirs`, which a release has made of the same day. */
export function judge(day: Day, ours: Summary, theirs: Summary): Alarm[] {
  const ofLoads = day.phases.flatMap((phase, offset) =>
    at(ours.tallies, offset).flatMap((tally, place) =>
      judgeLoad({ day, phase, offset, released: at(theirs.tallies, offset) }, place, tally),
    ),
  );
  const ofWarnings = ours.overloadWarnings
    .filter(({ offset }) => isServedWhole(at(day.phases, offset), at(theirs.tallies, offset)))
    .map(({ detail }) => ({ name: "overload-warned", detail }) as const);
  return [...ours.ownAlarms, ...ofLoads, ...ofWarnings, ...judgeFault(day, ours, theirs)];
}

/**
 * The alarms of another two plays that repeat `earlier`. Chance decides whether the calls of a load are only late
 * or fail, so all alarms about one load are alike. Replays are counted, so a single one needs no guard against
 * chance: a failed call counts even if the other side had little time to spare.
 */
export function judgeAgain(earlier: Alarm, day: Day, ours: Summary, theirs: Summary): Alarm[] {
  const { name, load } = earlier;
  const alarms = judge(day, ours, theirs);
  if (load === undefined) return alarms.filter((alarm) => alarm.name === name);
  const alike = alarms.filter(
    (one) => one.load?.phase === load.phase && one.load.place === load.place,
  );
  const [own, other] = [tallyAt(ours.tallies, load), tallyAt(theirs.tallies, load)];
  if (alike.length > 0 || hasFailures(other) || failedBeside(own, other) === 0) return alike;
  return [{ ...earlier, name: own.hasMetHandover ? "harmed-by-handover" : "call-failed" }];
}

/** Whether `ours` raises no alarm even beside a perfect release, so that none has to play the day. */
export function isFlawless(day: Day, ours: Summary): boolean {
  const { ownAlarms, overloadWarnings, recovery, tallies } = ours;
  if (ownAlarms.length > 0 || overloadWarnings.length > 0 || recovery !== undefined) return false;
  return day.phases.every((phase, offset) =>
    phase.loads.every((load, place) => {
      const tally = tallyAt(tallies, { phase: offset, place });
      return !hasFailures(tally) && !isSlower({ day, phase }, load, tally, leastMsOf(day, load));
    }),
  );
}

/** One phase that is being judged. */
interface Trial {
  readonly day: Day;
  readonly phase: Phase;
  readonly offset: number;
  readonly released: readonly Tally[];
}

function judgeLoad(trial: Trial, place: number, tally: Tally): Alarm[] {
  const { day, phase, offset, released } = trial;
  const [load, theirs] = [at(phase.loads, place), at(released, place)];
  // A release that has failed one load may have served another only for that reason.
  if (!isServed(load, theirs) || !isWhole(phase, released)) return [];
  if (isBehindBurst(day, phase, load) && !isServedAsBurst(load, theirs)) return [];
  // The reads of a burst share one round, and chance decides how much of a call of apply that waits for.
  const isTelling =
    load.kind === "burst"
      ? load.isRead !== true
      : Math.min(tally.served.length, theirs.served.length) >= meanCountMin;
  const releasedMs = Math.max(timeOf(load, theirs), leastMsOf(day, load));
  const isSlow = isTelling && !theirs.hasMetStall && isSlower(trial, load, tally, releasedMs);
  const hasFailed = failedBeside(tally, theirs) > 0;
  if (!hasFailed && !isSlow) return [];
  const harm = hasFailed ? "call-failed" : "much-slower";
  const sides = `${describeTally(tally)}; the release: ${describeTally(theirs)}`;
  return [
    {
      name: tally.hasMetHandover ? "harmed-by-handover" : harm,
      detail: `phase ${offset + 1}, ${describeLoad(load)}: ${sides}`,
      load: { phase: offset, place },
    },
  ];
}

function isSlower(
  trial: Pick<Trial, "day" | "phase">,
  load: Load,
  tally: Tally,
  releasedMs: number,
): boolean {
  return !tally.hasMetStall && timeOf(load, tally) > allowedMs(trial, load, releasedMs);
}

function isServedWhole({ loads }: Phase, tallies: readonly Tally[]): boolean {
  return loads.every((load, place) => load.isHasty === true || isServed(load, at(tallies, place)));
}

/** Whether a release has served `load` with so much time to spare that no call of it may fail. */
function isServed(load: Load, tally: Tally): boolean {
  if (tally.served.length === 0) return false;
  if (load.kind === "burst") return isServedAsBurst(load, tally);
  // Waiting callers all begin at once, so their first calls are a burst.
  const beganSlowly = tally.exemptCount > 0 || tally.firstMs > load.timeoutMs / 4;
  return !(load.kind === "loop" && beganSlowly) && fits(load, tally, 3 / 4);
}

/** The calls that a stall has exempted may have been the slowest ones. */
function isServedAsBurst(load: Load, tally: Tally): boolean {
  return tally.exemptCount === 0 && fits(load, tally, 1 / 4);
}

/** The calls of a member keep their order, so those that come during a burst there are part of it. */
function isBehindBurst({ memberCount }: Day, { loads }: Phase, { at: place }: Load): boolean {
  const isShared = (other: Load): boolean =>
    memberCount === 1 || other.at === place || other.at === "all" || place === "all";
  return loads.some((other) => other.kind === "burst" && isShared(other));
}

function fits(load: Load, tally: Tally, share: number): boolean {
  return !hasFailures(tally) && tally.longestMs <= share * load.timeoutMs;
}

function isWhole({ loads }: Phase, tallies: readonly Tally[]): boolean {
  return loads.every(
    (load, place) => load.isHasty === true || fits(load, at(tallies, place), 3 / 4),
  );
}

/** A burst is as slow as its last call. */
function timeOf(load: Load, tally: Tally): number {
  return load.kind === "burst" ? tally.longestMs : tally.meanMs;
}

/** No release can serve `load` faster than this, so a load that is nearly as fast needs no comparison. */
function leastMsOf(day: Day, load: Load): number {
  if (load.isRead === true) return day.memberCount === 1 ? 0 : day.roundTripMs;
  const count = load.kind === "burst" && day.shardCount === undefined ? load.count : 1;
  const applyMs = day.service === "store" ? 0 : (count - 1) * day.commandMs;
  const linkMs = day.memberCount === 1 ? 0 : (count * load.bytes) / (125 * day.linkMbitPerSecond);
  // The jitter can save a tenth.
  return 0.9 * (idleWriteMsOf(day) + Math.max(applyMs, linkMs));
}

/**
 * How long a load may take that took a release `releasedMs`. A first burst is not admitted at once, so it may take
 * three more write times. Other calls may just miss a batch that they caught in the release.
 */
function allowedMs(
  { day, phase }: Pick<Trial, "day" | "phase">,
  load: Load,
  releasedMs: number,
): number {
  const throttledMs = 100 - (day.quotaMs ?? 100);
  // A forwarded call waits for one more process to run. After a fault, any member may lead.
  const forwardMs =
    load.at === "leader" && phase.fault === undefined ? 0 : day.roundTripMs + throttledMs;
  const writeMs = forwardMs + idleWriteMsOf(day) + throttledMs;
  return alarmFactor * releasedMs + (load.kind === "burst" ? 3 : 1) * writeMs + 20;
}
