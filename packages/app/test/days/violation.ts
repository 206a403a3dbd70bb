import type { Summary } from "./summary.ts";

/**
 * Each kind of violation, with the mechanism that answers for it.
 *
 * judge.ts defines the terms. If a member fails without a bad sector, or a day does not end, the command
 * reports the day as `broken` instead, whichever subject was asked for.
 */
export const subjects = {
  // A call has failed in a load that a release served. A named day can also demand success outright.
  "call-failed": "admission",
  // The calls of a served load took, on average, more than 1.5 times as long as in the release, plus 20 ms
  // and one write time. A burst is judged by its last call, and gets three write times.
  "much-slower": "admission",
  // Two calls of one process succeeded, and took effect in the other order.
  "out-of-order": "admission",
  // A member had the finding `overloaded` for ten seconds in a row, while a release served the loads.
  "overload-warned": "admission",
  // Calls failed or were slow as above, but around a change of the leader.
  "harmed-by-handover": "leadership",
  // The finding `member_slow` named a member that has no fault.
  "member-called-slow": "leadership",
  // The leader changed without an incident or a fault, after leadership had come to rest.
  "leader-replaced": "leadership",
  // A minute after the start or an incident, the preferred member does not lead, or one host leads three
  // groups more than another. After a fault: leadership came to rest in its place in a release, but not here.
  "not-placed": "leadership",
  // By then, leadership has not stayed in its place for ten seconds.
  restless: "leadership",
  // A read did not see a call to its group that had succeeded before the read began.
  "stale-read": "reads",
  // Around the fault, more than 1.5 times as many calls failed as in a release, plus the small writes and
  // reads that one member gets within the grace. This also judges loads that no release has served.
  "more-calls-failed": "recovery",
  // A load waited for its next success for more than 1.5 times as long as in a release, plus the grace.
  "late-to-serve": "recovery",
  // After the fault, the members took that much longer to apply what was committed. With a bad sector, the
  // time begins when the absent member returns. A version that has served more bytes gets more time in
  // proportion.
  "late-to-catch-up": "recovery",
  // A release reported the fault for longer than the grace, and no finding here did (reports.ts).
  "fault-unreported": "findings",
  // For three seconds in a row, a finding blamed a member that has no fault, for example as stalled or
  // silent.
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
