/** The kinds of wrong results. */
type WrongName =
  // A write took effect at a position that another write has, that an earlier call had already seen, or at
  // which a member has applied no command.
  | "lost-write"
  // A read did not see a call to its group that had succeeded before the read began.
  | "stale-read"
  // Two calls of one process succeeded, and took effect in the other order.
  | "out-of-order"
  // After the day, when nothing is wrong any more, a member serves no read or no write for two minutes.
  | "never-serves"
  // A call has failed in a load of which a named day demands success outright.
  | "demand-missed"
  // A member has failed without a bad sector, or the day did not end.
  | "broken";

/** What no version may do with any seed. It fails a run at once, and cannot be listed as a known fault. */
export interface WrongResult {
  readonly name: WrongName;
  readonly detail: string;
}

/** The ways in which one play of a day can look harmful. judge.ts defines the terms. */
export type AlarmName =
  // A call has failed in a load that the release served.
  | "call-failed"
  // The calls of a served load took, on average, more than 1.5 times as long as in the release, plus 20 ms
  // and one write time. A burst is judged by its last call, and gets three write times.
  | "much-slower"
  // Calls failed or were slow as above, but around a change of the leader.
  | "harmed-by-handover"
  // A member had the finding `overloaded` for ten seconds in a row, while the release served the loads.
  | "overload-warned"
  // The finding `member_slow` named a member that has no fault.
  | "member-called-slow"
  // The leader changed without an incident or a fault, after leadership had come to rest.
  | "leader-replaced"
  // A minute after the start or an incident, the preferred member does not lead, or one host leads three
  // groups more than another. After a fault: leadership came to rest in its place only in the release.
  | "not-placed"
  // By then, leadership has not stayed in its place for ten seconds.
  | "restless"
  // Around the fault, more than 1.5 times as many calls failed as in the release, plus the small writes and
  // reads that one member gets within the grace. This also judges loads that the release has not served.
  | "more-calls-failed"
  // A load waited for its next success for more than 1.5 times as long as in the release, plus the grace.
  | "late-to-serve"
  // After the fault, the members took that much longer to apply what was committed. With a bad sector, the
  // time begins when the absent member returns. A version that has served more bytes gets more time in
  // proportion.
  | "late-to-catch-up"
  // The release reported the fault for longer than the grace, and no finding here did (reports.ts).
  | "fault-unreported"
  // For three seconds in a row, a finding blamed a member that has no fault, for example as stalled or
  // silent.
  | "wrongly-accused";

/** A difference that matters, in one play of a day. Only replays can tell whether it is chance. */
export interface Alarm {
  readonly name: AlarmName;
  readonly detail: string;
  /** The offsets of the phase and the load, if the alarm is about the calls of one load. */
  readonly load?: { readonly phase: number; readonly place: number };
}

/** A time or a count raises an alarm if it exceeds that of the release by this factor, and by some slack. */
export const alarmFactor = 1.5;

/** A time of the day, in words. */
export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`;
}
