import { type Day, faultOf } from "./day.ts";
import type { Course } from "./play.ts";
import { type Report, reportOf } from "./reports.ts";
import { type Tallies, talliesOf } from "./tally.ts";

/** How a version got over the fault of a bad day. */
export interface Recovery {
  readonly catchUpMs: number;
  /** Whether leadership came to rest in its place afterwards. */
  readonly hasRested: boolean;
  readonly report?: Report | undefined;
  /** Whether no member could know of the fault. */
  readonly isHidden?: boolean | undefined;
}

/** All that is compared of a day. It is plain data, so that a file can keep it. */
export interface Summary {
  readonly tallies: Tallies;
  readonly recovery?: Recovery;
}

/** Sums up `course`. */
export function summaryOf(day: Day, course: Course): Summary {
  const [tallies, fault, { ordeal }] = [talliesOf(day, course), faultOf(day), course];
  if (fault === undefined || ordeal === undefined) return { tallies };
  const hasRested = course.unrests.some(({ hasFault, end }) => hasFault && end === "rested");
  const report = reportOf(fault, ordeal, course);
  const { catchUpMs, isHidden } = ordeal;
  return { tallies, recovery: { catchUpMs, hasRested, report, isHidden } };
}

/** A recovery, in words. */
export function describeRecovery({ catchUpMs, hasRested, report }: Recovery): string {
  return [
    `up to date after ${catchUpMs.toFixed(0)} ms`,
    report === undefined ? "not reported" : `${report.code} for ${report.seconds} s`,
    ...(hasRested ? [] : ["leadership not at rest"]),
  ].join(", ");
}
