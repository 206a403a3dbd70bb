import type { Alarm, WrongResult } from "./alarm.ts";
import { type OverloadWarning, overloadWarningsOf, ownAlarmsOf } from "./conduct.ts";
import { type Day, faultOf } from "./day.ts";
import type { Course } from "./play.ts";
import { type Report, reportOf } from "./reports.ts";
import { type Tallies, talliesOf } from "./tally.ts";
import { wrongResultsOf } from "./wrong-results.ts";

/** How a version got over the fault of a bad day. */
export interface Recovery {
  readonly catchUpMs: number;
  /** Whether leadership came to rest in its place afterwards. */
  readonly hasRested: boolean;
  readonly report?: Report | undefined;
  /** Whether no member could know of the fault. */
  readonly isHidden?: boolean | undefined;
}

/** All that is judged of one play of a day. It is plain data, so that a file can keep it. */
export interface Summary {
  readonly wrongResults: readonly WrongResult[];
  readonly ownAlarms: readonly Alarm[];
  readonly overloadWarnings: readonly OverloadWarning[];
  readonly tallies: Tallies;
  readonly recovery?: Recovery | undefined;
}

/** Sums up `course`. */
export function summaryOf(day: Day, course: Course): Summary {
  const tallies = talliesOf(day, course);
  return {
    wrongResults: wrongResultsOf(day, course, tallies),
    ownAlarms: ownAlarmsOf(course),
    overloadWarnings: overloadWarningsOf(day, course),
    tallies,
    recovery: recoveryOf(day, course),
  };
}

function recoveryOf(day: Day, course: Course): Recovery | undefined {
  const [fault, { ordeal }] = [faultOf(day), course];
  if (fault === undefined || ordeal === undefined) return undefined;
  const hasRested = course.unrests.some(({ hasFault, end }) => hasFault && end === "rested");
  const { catchUpMs, isHidden } = ordeal;
  return { catchUpMs, hasRested, report: reportOf(fault, ordeal, course), isHidden };
}

/** A recovery, in words. */
export function describeRecovery({ catchUpMs, hasRested, report }: Recovery): string {
  return [
    `up to date after ${catchUpMs.toFixed(0)} ms`,
    report === undefined ? "not reported" : `${report.code} for ${report.seconds} s`,
    ...(hasRested ? [] : ["leadership not at rest"]),
  ].join(", ");
}
