import type { Summary } from "./summary.ts";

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
  "stale-read": "reads",
  "more-calls-failed": "recovery",
  "late-to-serve": "recovery",
  "late-to-catch-up": "recovery",
  "fault-unreported": "findings",
  "wrongly-accused": "findings",
} as const;

/** A mechanism that can do harm. */
export type Subject = (typeof subjects)[keyof typeof subjects];

/** Harm that a day has shown. */
export interface Violation {
  readonly name: keyof typeof subjects;
  readonly detail: string;
}

/** Gives what a release makes of the same day. It is called only if the verdict depends on that. */
export type Compare = (version: string) => Promise<Summary>;

/** Two versions draw different jitter, so one can be worse than the other by this factor through chance. */
export const chanceFactor = 1.5;

/** A time of the day, in words. */
export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`;
}
