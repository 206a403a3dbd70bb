// The facts by which known-causes.ts tells one cause from another.
import { at } from "@quorate/core";
import type { Frequency } from "../../../../scripts/suite/frequency.ts";
import type { Alarm } from "./alarm.ts";
import { type Day, type Fault, graceMsOf, type Load, type Phase } from "./day.ts";
import type { Summary } from "./summary.ts";
import { type Tally, tallyAt } from "./tally.ts";

/** An alarm, with the two plays that have raised it. */
export interface Suspect {
  readonly day: Day;
  readonly alarm: Alarm;
  readonly ours: Summary;
  readonly theirs: Summary;
}

/** A confirmed cause of harm that is not mended yet, or whose price we accept. */
export interface KnownCause {
  readonly name: string;
  /** What is wrong with Quorate, in a sentence or two. */
  readonly cause: string;
  /** The first version that does this harm. The cause explains no alarm beside that version, or a later one. */
  readonly since: string;
  /** A day that shows the harm, as `npm run days` takes it. */
  readonly day: string;
  /** On how many new days an alarm has met this cause. */
  readonly frequency: Frequency;
  /** This must fit no other cause, and should bound the harm. */
  explains(suspect: Suspect): boolean;
}

/** The first of `causes` that explains an alarm beside `release`. */
export function causeOf(
  causes: readonly KnownCause[],
  release: string,
  suspect: Suspect,
): KnownCause | undefined {
  return causes
    .filter(({ since }) => release.localeCompare(since, "en", { numeric: true }) < 0)
    .find((cause) => cause.explains(suspect));
}

/** What an alarm about one load says. */
export interface LoadHarm {
  readonly day: Day;
  readonly phase: Phase;
  readonly earlier: readonly Phase[];
  readonly load: Load;
  readonly ours: Tally;
  /** The codes of the errors of our calls, sorted and joined by spaces. */
  readonly codes: string;
  /** The share of our calls that have failed. */
  readonly failedShare: number;
  /** How much longer our slowest call took than that of the release, as a difference and as a factor. */
  readonly delayMs: number;
  readonly factor: number;
}

/** Makes a test for alarms about one load. It rejects all others, and those that a handover may have caused. */
export function ofLoad(test: (harm: LoadHarm) => boolean): KnownCause["explains"] {
  return (suspect) =>
    suspect.alarm.name !== "harmed-by-handover" &&
    ofTallies(suspect, (ours, theirs, { phase: offset, place }) => {
      const { day } = suspect;
      const phase = at(day.phases, offset);
      return test({
        day,
        phase,
        earlier: day.phases.slice(0, offset),
        load: at(phase.loads, place),
        ours,
        codes: Object.keys(ours.failures).toSorted().join(" "),
        failedShare: ours.failed.length / (ours.failed.length + ours.served.length),
        delayMs: ours.longestMs - theirs.longestMs,
        factor: ours.longestMs / theirs.longestMs,
      });
    });
}

/** Whether the alarm is about one load, and the two tallies of that load pass `test`. */
export function ofTallies(
  { alarm: { load }, ours, theirs }: Suspect,
  test: (ours: Tally, theirs: Tally, load: NonNullable<Alarm["load"]>) => boolean,
): boolean {
  if (load === undefined) return false;
  return test(tallyAt(ours.tallies, load), tallyAt(theirs.tallies, load), load);
}

/** Makes a test for the alarms of a bad day. It rejects those about the loads of other phases. */
export function ofFault(test: (fault: Fault, suspect: Suspect) => boolean): KnownCause["explains"] {
  return (suspect) => {
    const offset = suspect.day.phases.findIndex(({ fault }) => fault !== undefined);
    const fault = suspect.day.phases[offset]?.fault;
    if (fault === undefined || (suspect.alarm.load?.phase ?? offset) !== offset) return false;
    return test(fault, suspect);
  };
}

/** Whether no load of writes has waited for longer than `fault` and its grace last. */
export function writesResume(fault: Fault, { day, ours }: Suspect): boolean {
  const phase = day.phases.findIndex((one) => one.fault === fault);
  return at(day.phases, phase).loads.every(
    ({ isRead }, place) =>
      isRead === true ||
      tallyAt(ours.tallies, { phase, place }).outageMs <= fault.forMs + graceMsOf(day),
  );
}

/** The bytes of all commands of `phases`. */
export function bytesOf(...phases: readonly Phase[]): number {
  const loads = phases.flatMap((phase) => phase.loads);
  return loads.reduce((sum, { count, bytes }) => sum + count * bytes, 0);
}

/** Whether `phase` has commands that are slow on all members. */
export function hasSlowCommands(phase: Phase | undefined): boolean {
  return phase?.loads.some(({ isSlow }) => isSlow === true) === true;
}
