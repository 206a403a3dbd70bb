import { at } from "@quorate/core";
import type { Call } from "./callers.ts";
import { type Day, describeLoad, type Load, type Phase, idleWriteMsOf } from "./day.ts";
import { type Course, placedWithinMs, type Span } from "./play.ts";
import { type Yardstick, yardsticks } from "./releases.ts";
import {
  describeTally,
  hasFailures,
  hasFailuresBeside,
  meets,
  type Tallies,
  type Tally,
  talliesOf,
} from "./tally.ts";

/** Each kind of violation, with the mechanism that answers for it. */
export const subjects = {
  "call-failed": "admission",
  "much-slower": "admission",
  "out-of-order": "admission",
  "overload-warned": "admission",
  "harmed-by-handover": "leadership",
  "member-called-slow": "leadership",
  "leader-replaced": "leadership",
  "not-placed": "leadership",
  restless: "leadership",
} as const;

/** A mechanism that can do harm. */
export type Subject = (typeof subjects)[keyof typeof subjects];

/** Harm that a day has shown. */
export interface Violation {
  readonly name: keyof typeof subjects;
  readonly detail: string;
}

/** Gives the tallies of a release for the same day. It is called only if the verdict depends on them. */
export type Compare = (version: Yardstick) => Promise<Tallies>;

/** A process warns of overload once it has had the finding for this many seconds in a row. */
const overloadWarnedAfterSeconds = 10;

/** The mean time of fewer calls than this is too much a matter of chance. */
const meanCountMin = 10;

/** The harm that `course` shows. */
export async function judge(day: Day, course: Course, compare: Compare): Promise<Violation[]> {
  const violations = [...judgeOrder(course), ...judgeLeadership(course)];
  const tallies = talliesOf(course);
  for (const [offset, phase] of day.phases.entries()) {
    const released = async (version: Yardstick) => at(await compare(version), offset);
    const trial = { day, course, phase, offset, released };
    for (const [place, tally] of at(tallies, offset).entries()) {
      violations.push(...(await judgeLoad(trial, place, tally)));
    }
    violations.push(...(await judgeOverload(trial)));
  }
  return violations;
}

/** One phase that is being judged. */
interface Trial {
  readonly day: Day;
  readonly course: Course;
  readonly phase: Phase;
  readonly offset: number;
  readonly released: (version: Yardstick) => Promise<readonly Tally[]>;
}

async function judgeLoad(trial: Trial, place: number, tally: Tally): Promise<Violation[]> {
  const { day, course, phase, offset } = trial;
  const load = at(phase.loads, place);
  const heading = `phase ${offset + 1}, ${describeLoad(load)}: ${describeTally(tally)}`;
  if (hasFailures(tally) && load.mustSucceed === true) {
    return [{ name: "call-failed", detail: heading }];
  }
  const mayBeSlow = timeOf(load, tally) > allowedMs(day, load, leastMsOf(day, load));
  if (!hasFailures(tally) && !mayBeSlow) return [];
  for (const version of yardsticks) {
    const released = await trial.released(version);
    const theirs = at(released, place);
    // A release that has failed one load may have served another only for that reason.
    if (!isServed(load, theirs) || !isWhole(phase, released)) continue;
    if (isBehindBurst(day, phase, load) && !fits(load, theirs, 1 / 4)) continue;
    const isTelling =
      load.kind === "burst" || Math.min(tally.served.length, theirs.served.length) >= meanCountMin;
    const isSlow = isTelling && timeOf(load, tally) > allowedMs(day, load, timeOf(load, theirs));
    const hasFailed = hasFailuresBeside(tally, theirs);
    if (!hasFailed && !isSlow) continue;
    const calls = at(at(course.phases, offset).loads, place);
    const harm = hasFailed ? "call-failed" : "much-slower";
    const detail = `${heading}; ${version}: ${describeTally(theirs)}`;
    return [{ name: isDueToHandover(day, course, calls) ? "harmed-by-handover" : harm, detail }];
  }
  return [];
}

/** Whether a release has served `load` with so much time to spare that no call of it may fail. */
function isServed(load: Load, tally: Tally): boolean {
  // Waiting callers all begin at once, so their first calls are a burst.
  if (load.kind === "loop" && tally.firstMs > load.timeoutMs / 4) return false;
  return tally.served.length > 0 && fits(load, tally, load.kind === "burst" ? 1 / 4 : 3 / 4);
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
function allowedMs(day: Day, load: Load, releasedMs: number): number {
  const throttledMs = 100 - (day.quotaMs ?? 100);
  // A forwarded call waits for one more process to run.
  const forwardMs = load.at === "leader" ? 0 : day.roundTripMs + throttledMs;
  const writeMs = forwardMs + idleWriteMsOf(day) + throttledMs;
  return 1.5 * releasedMs + (load.kind === "burst" ? 3 : 1) * writeMs + 20;
}

/** Whether a change of the leader explains all failures among `calls`, or else their delay. */
function isDueToHandover(day: Day, { elections, incidents }: Course, calls: readonly Call[]) {
  const marginMs = 2000 + 4 * idleWriteMsOf(day);
  const handovers = elections
    .filter(({ atMs }) => !isIn(atMs, incidents) && atMs >= (calls[0]?.beganMs ?? 0))
    .map(({ atMs }) => ({ fromMs: atMs - marginMs, toMs: atMs + marginMs }));
  const judged = calls.filter((call) => !meets(call, incidents));
  const failed = judged.filter(({ failure }) => failure !== undefined);
  if (failed.length > 0) return failed.every((call) => meets(call, handovers));
  return judged.some((call) => meets(call, handovers));
}

async function judgeOverload({ course, phase, offset, released }: Trial): Promise<Violation[]> {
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
  for (const version of yardsticks) {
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
    if (call.position === undefined || meets(call, incidents)) continue;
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

function judgeLeadership({ sightings, unrests, elections }: Course): Violation[] {
  const violations: Violation[] = [];
  const slow = sightings.find(({ code }) => code === "member_slow");
  if (slow !== undefined) {
    const detail = `at ${seconds(slow.atMs)}: ${slow.message}`;
    violations.push({ name: "member-called-slow", detail });
  }
  const unsettled = unrests.find(({ end }) => end !== "rested");
  if (unsettled !== undefined && unsettled.end !== "rested") {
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

function isIn(atMs: number, spans: readonly Span[]): boolean {
  return spans.some(({ fromMs, toMs }) => fromMs <= atMs && atMs <= toMs);
}

/** A time of the day, in words. */
export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`;
}
