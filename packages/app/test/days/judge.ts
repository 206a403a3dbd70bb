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
// The releases play an ordinary day only if a call has failed, a warning was given, or a load took so long
// that a release might have been much faster.
import { at } from "@quorate/core";
import type { Call } from "./callers.ts";
import { type Day, describeLoad, type Load, type Phase, idleWriteMsOf } from "./day.ts";
import { judgeFault } from "./judge-fault.ts";
import { type Course, placedWithinMs } from "./play.ts";
import { yardsticksOf } from "./releases.ts";
import { isExplained, overloadWarnedAfterSeconds } from "./reports.ts";
import {
  describeTally,
  exemptionsOf,
  failedBeside,
  hasFailures,
  isIn,
  meets,
  type Tally,
  talliesOf,
} from "./tally.ts";
import { chanceFactor, type Compare, seconds, type Violation } from "./violation.ts";

/** The mean time of fewer calls than this is too much a matter of chance. */
const meanCountMin = 10;

/** The harm that `course` shows. */
export async function judge(day: Day, course: Course, compare: Compare): Promise<Violation[]> {
  const violations = [...judgeOrder(course), ...judgeReads(course), ...judgeLeadership(course)];
  const tallies = talliesOf(day, course);
  for (const [offset, phase] of day.phases.entries()) {
    const released = async (version: string) => at((await compare(version)).tallies, offset);
    const trial = { day, course, phase, offset, released };
    for (const [place, tally] of at(tallies, offset).entries()) {
      violations.push(...(await judgeLoad(trial, place, tally)));
    }
    violations.push(...(await judgeOverload(trial)));
  }
  return [...violations, ...(await judgeFault(day, course, compare))];
}

/** One phase that is being judged. */
interface Trial {
  readonly day: Day;
  readonly course: Course;
  readonly phase: Phase;
  readonly offset: number;
  readonly released: (version: string) => Promise<readonly Tally[]>;
}

async function judgeLoad(trial: Trial, place: number, tally: Tally): Promise<Violation[]> {
  const { day, course, phase, offset } = trial;
  const load = at(phase.loads, place);
  const heading = `phase ${offset + 1}, ${describeLoad(load)}: ${describeTally(tally)}`;
  if (hasFailures(tally) && load.mustSucceed === true) {
    return [{ name: "call-failed", detail: heading }];
  }
  const isSlowerThan = (ms: number): boolean =>
    !tally.hasMetStall && timeOf(load, tally) > allowedMs(trial, load, ms);
  if (!hasFailures(tally) && !isSlowerThan(leastMsOf(day, load))) return [];
  for (const version of yardsticksOf(day)) {
    const released = await trial.released(version);
    const theirs = at(released, place);
    // A release that has failed one load may have served another only for that reason.
    if (!isServed(load, theirs) || !isWhole(phase, released)) continue;
    if (isBehindBurst(day, phase, load) && !isServedAsBurst(load, theirs)) continue;
    // The reads of a burst share one round, and chance decides how much of a call of apply that waits for.
    const isTelling =
      load.kind === "burst"
        ? load.isRead !== true
        : Math.min(tally.served.length, theirs.served.length) >= meanCountMin;
    const isSlow = isTelling && !theirs.hasMetStall && isSlowerThan(timeOf(load, theirs));
    const hasFailed = failedBeside(tally, theirs) > 0;
    if (!hasFailed && !isSlow) continue;
    const calls = at(at(course.phases, offset).loads, place);
    const harm = hasFailed ? "call-failed" : "much-slower";
    const detail = `${heading}; ${version}: ${describeTally(theirs)}`;
    return [{ name: isDueToHandover(trial, load, calls) ? "harmed-by-handover" : harm, detail }];
  }
  return [];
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
 * How long a load may take that took a release `releasedMs`. A first burst cannot enter whole, so it may take
 * three more write times. Other calls may just miss a batch that they caught in the release.
 */
function allowedMs({ day, phase }: Trial, load: Load, releasedMs: number): number {
  const throttledMs = 100 - (day.quotaMs ?? 100);
  // A forwarded call waits for one more process to run. After a fault, any member may lead.
  const forwardMs =
    load.at === "leader" && phase.fault === undefined ? 0 : day.roundTripMs + throttledMs;
  const writeMs = forwardMs + idleWriteMsOf(day) + throttledMs;
  return chanceFactor * releasedMs + (load.kind === "burst" ? 3 : 1) * writeMs + 20;
}

/** Whether a change of the leader explains all failures among `calls`, or else their delay. */
function isDueToHandover({ day, course }: Trial, load: Load, calls: readonly Call[]): boolean {
  const { elections, incidents } = course;
  const marginMs = 2000 + 4 * idleWriteMsOf(day);
  const handovers = elections
    .filter(({ atMs }) => !isIn(atMs, incidents) && atMs >= (calls[0]?.beganMs ?? 0))
    .map(({ atMs }) => ({ fromMs: atMs - marginMs, toMs: atMs + marginMs }));
  const exemptions = exemptionsOf(day, load, course);
  const judged = calls.filter((call) => !meets(call, exemptions));
  const failed = judged.filter(({ failure }) => failure !== undefined);
  if (failed.length > 0) return failed.every((call) => meets(call, handovers));
  return judged.some((call) => meets(call, handovers));
}

async function judgeOverload(trial: Trial): Promise<Violation[]> {
  const { day, course, phase, offset, released } = trial;
  const { fromMs } = at(course.phases, offset);
  const span = { fromMs, toMs: course.phases[offset + 1]?.fromMs ?? Infinity };
  const warning = course.sightings.find(
    ({ code, seconds: count, atMs }) =>
      code === "overloaded" &&
      count === overloadWarnedAfterSeconds &&
      isIn(atMs, [span]) &&
      !isIn(atMs, course.incidents),
  );
  // Waiting callers can use all of the capacity, and the warning is then true.
  if (warning === undefined || phase.loads.some(({ kind }) => kind === "loop")) return [];
  if (phase.fault?.kind === "overload") return [];
  for (const version of yardsticksOf(day)) {
    const tallies = await released(version);
    const isOrdinary = phase.loads.every(
      (load, place) => load.isHasty === true || isServed(load, at(tallies, place)),
    );
    const detail = `phase ${offset + 1}, at ${seconds(warning.atMs)}: ${warning.message}`;
    if (isOrdinary) return [{ name: "overload-warned", detail }];
  }
  return [];
}

function judgeOrder({ calls, incidents }: Course): Violation[] {
  const latest = new Map<string, Call>();
  for (const call of calls) {
    if (call.isRead || call.position === undefined || meets(call, incidents)) continue;
    const earlier = latest.get(call.caller);
    latest.set(call.caller, call);
    if (earlier?.position === undefined || earlier.position < call.position) continue;
    const detail =
      `the call of ${seconds(call.beganMs)} at member ${call.member} took effect at ` +
      `${call.position}, and the call before it at ${earlier.position}`;
    return [{ name: "out-of-order", detail }];
  }
  return [];
}

/** A read must see as far as every call to its group that had succeeded before the read began. */
function judgeReads({ calls }: Course): Violation[] {
  const ended = calls.toSorted((a, b) => a.endedMs - b.endedMs);
  const reads = calls.filter(({ isRead }) => isRead).toSorted((a, b) => a.beganMs - b.beganMs);
  const known = new Map<number, number>();
  let count = 0;
  for (const { beganMs, member, group, position: seen } of reads) {
    for (; at(ended, count).endedMs < beganMs; count++) {
      const { group: its, position = 0 } = at(ended, count);
      known.set(its, Math.max(position, known.get(its) ?? 0));
    }
    const least = known.get(group) ?? 0;
    if (seen === undefined || seen >= least) continue;
    const detail = `the read of ${seconds(beganMs)} at member ${member} saw ${seen}, after a call saw ${least}`;
    return [{ name: "stale-read", detail }];
  }
  return [];
}

function judgeLeadership({ sightings, unrests, elections, ordeal }: Course): Violation[] {
  const violations: Violation[] = [];
  const slow = sightings.find((one) => one.code === "member_slow" && !isExplained(one, ordeal));
  if (slow !== undefined) {
    const detail = `at ${seconds(slow.atMs)}: ${slow.message}`;
    violations.push({ name: "member-called-slow", detail });
  }
  const unsettled = unrests.find(({ end }) => end !== "rested");
  // After a fault, leadership may have good reasons to wait, so `judgeFault` asks the releases.
  if (unsettled !== undefined && unsettled.end !== "rested" && !unsettled.hasFault) {
    const detail =
      `${seconds(placedWithinMs)} after the ${unsettled.fromMs === 0 ? "start" : "incident"}, ` +
      `at ${seconds(unsettled.toMs)}, the members lead ${unsettled.shares.join(", ")} groups`;
    violations.push({ name: unsettled.end, detail });
  }
  // Leadership that has not come to rest is expected to move later.
  const needless = elections.filter(
    ({ atMs }) => !isIn(atMs, unrests) && atMs < (unsettled?.toMs ?? Infinity),
  );
  const [first] = needless;
  if (first !== undefined) {
    const detail =
      `member ${first.leader} took over at ${seconds(first.atMs)} without an incident, ` +
      `in the first of ${needless.length} such changes`;
    violations.push({ name: "leader-replaced", detail });
  }
  return violations;
}
