import { at } from "@quorate/core";
import type { Call } from "./callers.ts";
import { type Day, idleWriteMsOf, type Load } from "./day.ts";
import type { Course, Span } from "./play.ts";

/** What became of the calls of one load. Only `exemptCount` and `outageMs` count those that are exempt. */
export interface Tally {
  readonly exemptCount: number;
  /** How many calls have failed, by the code of their error. */
  readonly failures: Readonly<Record<string, number>>;
  /** The ordinals of the calls that have succeeded, and of those that have failed. */
  readonly served: readonly number[];
  readonly failed: readonly number[];
  /** The mean and the longest latency of the calls that have succeeded. */
  readonly meanMs: number;
  readonly longestMs: number;
  /** The longest time of the calls that began together with the first. */
  readonly firstMs: number;
  /** The longest time from the start of a call until it, or any later call, has succeeded. */
  readonly outageMs: number;
  /** Whether a call has met the stall of a disk. The times are then a matter of chance. */
  readonly hasMetStall: boolean;
  /** Whether a change of the leader explains all failures of the calls, or else their delay. */
  readonly hasMetHandover: boolean;
}

/** The tallies of a day, by phase and load. */
export type Tallies = readonly (readonly Tally[])[];

/** The tally of one load. */
export function tallyAt(tallies: Tallies, load: { phase: number; place: number }): Tally {
  return at(at(tallies, load.phase), load.place);
}

/** Whether any part of `call` lies in one of `spans`. */
export function meets({ beganMs, endedMs }: Call, spans: readonly Span[]): boolean {
  return spans.some(({ fromMs, toMs }) => beganMs < toMs && endedMs >= fromMs);
}

/** Whether `atMs` lies in one of `spans`. */
export function isIn(atMs: number, spans: readonly Span[]): boolean {
  return spans.some(({ fromMs, toMs }) => fromMs <= atMs && atMs <= toMs);
}

/** The stretches that exempt the calls of `load`. A stall does so if it takes much of their timeout. */
export function exemptionsOf(day: Day, load: Load, { incidents, stalls }: Course): readonly Span[] {
  const isTight = 4 * (day.stalls?.forMs ?? 0) > load.timeoutMs;
  return isTight ? [...incidents, ...stalls] : incidents;
}

/** Counts the calls of each load. */
export function talliesOf(day: Day, course: Course): Tallies {
  return day.phases.map(({ loads }, offset) =>
    loads.map((load, place) => {
      const calls = at(at(course.phases, offset).loads, place);
      return tallyOf(day, course, calls, exemptionsOf(day, load, course));
    }),
  );
}

function tallyOf(day: Day, course: Course, calls: readonly Call[], exempt: readonly Span[]): Tally {
  const judged = calls.filter((call) => !meets(call, exempt));
  const failures: Record<string, number> = {};
  const served: number[] = [];
  const failed: number[] = [];
  let [sumMs, longestMs] = [0, 0];
  for (const { ordinal, failure, beganMs, endedMs } of judged) {
    if (failure === undefined) {
      served.push(ordinal);
      sumMs += endedMs - beganMs;
      longestMs = Math.max(longestMs, endedMs - beganMs);
    } else {
      failed.push(ordinal);
      failures[failure.code] = (failures[failure.code] ?? 0) + 1;
    }
  }
  const exemptCount = calls.length - judged.length;
  const first = judged.filter(({ beganMs }) => beganMs === calls[0]?.beganMs);
  const firstMs = Math.max(0, ...first.map(({ beganMs, endedMs }) => endedMs - beganMs));
  const meanMs = sumMs / Math.max(1, served.length);
  const times = { meanMs, longestMs, firstMs, outageMs: outageMsOf(calls) };
  const hasMetStall = calls.some((call) => meets(call, course.stalls));
  const handovers = handoversOf(day, course, calls[0]?.beganMs ?? 0);
  const hasMetHandover =
    failed.length > 0
      ? judged.every((call) => call.failure === undefined || meets(call, handovers))
      : judged.some((call) => meets(call, handovers));
  return { exemptCount, failures, served, failed, ...times, hasMetStall, hasMetHandover };
}

/** The time around each change of the leader from `fromMs` on that no incident has caused. */
function handoversOf(day: Day, { elections, incidents }: Course, fromMs: number): readonly Span[] {
  const marginMs = 2000 + 4 * idleWriteMsOf(day);
  return elections
    .filter(({ atMs }) => !isIn(atMs, incidents) && atMs >= fromMs)
    .map(({ atMs }) => ({ fromMs: atMs - marginMs, toMs: atMs + marginMs }));
}

function outageMsOf(calls: readonly Call[]): number {
  // If the last calls have failed, the outage has lasted at least until their end.
  let servedMs = calls.reduce((latestMs, { endedMs }) => Math.max(latestMs, endedMs), 0);
  let outageMs = 0;
  for (const { failure, beganMs, endedMs } of calls.toSorted((a, b) => b.beganMs - a.beganMs)) {
    if (failure === undefined) servedMs = Math.min(servedMs, endedMs);
    outageMs = Math.max(outageMs, servedMs - beganMs);
  }
  return outageMs;
}

/** Whether a call has failed that is not exempt. */
export function hasFailures({ failures }: Tally): boolean {
  return Object.keys(failures).length > 0;
}

/** How many calls have failed that succeeded in `other`. An incident may have left their fate open there. */
export function failedBeside({ failed }: Tally, other: Tally): number {
  const served = new Set(other.served);
  return failed.filter((ordinal) => served.has(ordinal)).length;
}

/** A tally, in words. */
export function describeTally(tally: Tally): string {
  const { served, exemptCount, failures, meanMs, longestMs } = tally;
  return [
    `${served.length} ok (mean ${meanMs.toFixed(1)} ms, longest ${longestMs.toFixed(1)} ms)`,
    ...Object.entries(failures).map(([code, count]) => `${count} ${code}`),
    ...(exemptCount > 0 ? [`${exemptCount} exempt`] : []),
  ].join(", ");
}
