import type { Call } from "./callers.ts";
import type { Course, Span } from "./play.ts";

/** What became of the calls of one load. Only `exemptCount` counts those that have met an incident. */
export interface Tally {
  readonly exemptCount: number;
  /** How many calls have failed, by the code of their error. */
  readonly failures: Readonly<Record<string, number>>;
  /** The ordinals of the calls that have succeeded, and of those that have failed. */
  readonly served: readonly number[];
  readonly failed: readonly number[];
  /** The mean and the longest time of the calls that have succeeded. */
  readonly meanMs: number;
  readonly longestMs: number;
  /** The longest time of the calls that began together with the first. */
  readonly firstMs: number;
}

/** The tallies of a day, by phase and load. */
export type Tallies = readonly (readonly Tally[])[];

/** Whether any part of `call` lies in one of `spans`. */
export function meets({ beganMs, endedMs }: Call, spans: readonly Span[]): boolean {
  return spans.some(({ fromMs, toMs }) => beganMs < toMs && endedMs >= fromMs);
}

/** Counts the calls of each load. */
export function talliesOf({ phases, incidents }: Course): Tallies {
  return phases.map(({ loads }) => loads.map((calls) => tallyOf(calls, incidents)));
}

function tallyOf(calls: readonly Call[], incidents: readonly Span[]): Tally {
  const judged = calls.filter((call) => !meets(call, incidents));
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
  return { exemptCount, failures, served, failed, meanMs, longestMs, firstMs };
}

/** Whether a call has failed that is not exempt. */
export function hasFailures({ failures }: Tally): boolean {
  return Object.keys(failures).length > 0;
}

/** Whether a call has failed that succeeded in `other`. An incident may have left its fate open there. */
export function hasFailuresBeside({ failed }: Tally, other: Tally): boolean {
  const served = new Set(other.served);
  return failed.some((ordinal) => served.has(ordinal));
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
