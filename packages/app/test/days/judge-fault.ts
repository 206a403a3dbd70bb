// The harm that only a bad day can show: a version gets over the fault worse than a release does.
import { at } from "@quorate/core";
import { type Day, describeFault, describeLoad, graceMsOf, type Load } from "./day.ts";
import type { Course } from "./play.ts";
import { yardsticksOf } from "./releases.ts";
import { accusedBy, isExplained } from "./reports.ts";
import { type Recovery, type Summary, summaryOf } from "./summary.ts";
import { failedBeside, isIn, type Tally } from "./tally.ts";
import { chanceFactor, type Compare, seconds, type Violation } from "./violation.ts";

/** What one version made of the phase that has the fault. */
interface Side extends Recovery {
  readonly tallies: readonly Tally[];
}

/** The judged version beside a release. */
interface Match {
  readonly loads: readonly Load[];
  readonly graceMs: number;
  readonly ours: Side;
  readonly theirs: Side;
}

/** Returns the two sides of the harm in words, or nothing if there is none. */
type Rule = (match: Match) => readonly [ours: string, theirs: string] | undefined;

const rules: readonly (readonly [Violation["name"], Rule])[] = [
  ["more-calls-failed", moreCallsFailed],
  ["late-to-serve", lateToServe],
  ["late-to-catch-up", lateToCatchUp],
  ["fault-unreported", unreported],
  ["not-placed", notPlaced],
];

/** The harm that `course` shows around the fault of `day`, if it has one. */
export async function judgeFault(day: Day, course: Course, compare: Compare): Promise<Violation[]> {
  const offset = day.phases.findIndex(({ fault }) => fault !== undefined);
  const { fault, loads = [] } = day.phases[offset] ?? {};
  if (fault === undefined) return [];
  const sideOf = ({ tallies, recovery }: Summary): Side => {
    if (recovery === undefined) throw new Error("the fault of the day has not happened");
    return { ...recovery, tallies: at(tallies, offset) };
  };
  const heading = `phase ${offset + 1}, ${describeFault(fault)}`;
  const found = new Map<Violation["name"], string>();
  const ours = sideOf(summaryOf(day, course));
  for (const version of yardsticksOf(day)) {
    const match = { loads, graceMs: graceMsOf(day), ours, theirs: sideOf(await compare(version)) };
    for (const [name, rule] of rules) {
      const harm = found.has(name) ? undefined : rule(match);
      if (harm !== undefined) found.set(name, `${harm[0]}; ${version}: ${harm[1]}`);
    }
  }
  const accusation = wrongAccusationIn(course);
  if (accusation !== undefined) found.set("wrongly-accused", accusation);
  return Array.from(found, ([name, detail]) => ({ name, detail: `${heading}: ${detail}` }));
}

/** Chance decides at which member calls fail, so the loads are counted together. */
function moreCallsFailed({ loads, graceMs, ours, theirs }: Match): ReturnType<Rule> {
  const sum = (count: (one: Tally, other: Tally) => number): number =>
    ours.tallies.reduce((total, one, place) => total + count(one, at(theirs.tallies, place)), 0);
  const ownCount = sum(failedBeside);
  const theirCount = sum((one, other) => failedBeside(other, one));
  const commonCount = sum((one, other) => one.failed.filter(among(other.failed)).length);
  // An election that comes at another moment can cost the calls that one member gets meanwhile.
  const slackCount = (Math.min(...loads.map(rateOf)) * 2 * graceMs) / 1000;
  const [failed, released] = [commonCount + ownCount, commonCount + theirCount];
  if (failed <= chanceFactor * released + slackCount) return undefined;
  return [`${failed} calls failed`, `${released} calls`];
}

function among(ordinals: readonly number[]): (ordinal: number) => boolean {
  const set = new Set(ordinals);
  return (ordinal) => set.has(ordinal);
}

function rateOf(load: Load): number {
  return load.kind === "steady" ? load.perSecond : Infinity;
}

/** Chance decides which member has to wait, so the outages of the loads are compared in the order of their length. */
function lateToServe({ loads, graceMs, ours, theirs }: Match): ReturnType<Rule> {
  const released = outagesOf(theirs);
  for (const [rank, { ms, place }] of outagesOf(ours).entries()) {
    const releasedMs = at(released, rank).ms;
    if (ms <= chanceFactor * releasedMs + graceMs) continue;
    const load = describeLoad(at(loads, place));
    return [`nothing was served for ${seconds(ms)} of ${load}`, seconds(releasedMs)];
  }
  return undefined;
}

function outagesOf({ tallies }: Side): readonly { readonly ms: number; readonly place: number }[] {
  const outages = tallies.map(({ outageMs }, place) => ({ ms: outageMs, place }));
  return outages.toSorted((a, b) => b.ms - a.ms);
}

function lateToCatchUp({ loads, graceMs, ours, theirs }: Match): ReturnType<Rule> {
  const bytesOf = ({ tallies }: Side): number =>
    loads.reduce((sum, { bytes }, place) => sum + bytes * at(tallies, place).served.length, 1);
  // A version that has served more during the fault has more to catch up on.
  const share = Math.max(1, bytesOf(ours) / bytesOf(theirs));
  if (ours.catchUpMs <= chanceFactor * share * theirs.catchUpMs + graceMs) return undefined;
  return [`up to date after ${seconds(ours.catchUpMs)}`, seconds(theirs.catchUpMs)];
}

/** A finding that a release had only for a moment may as well have been missed there. */
function unreported({ graceMs, ours, theirs: { report } }: Match): ReturnType<Rule> {
  if (ours.report !== undefined || report === undefined) return undefined;
  if (ours.isHidden === true || 1000 * report.seconds <= graceMs) return undefined;
  return ["no finding reports it", `${report.code} for ${report.seconds} s`];
}

function notPlaced({ ours, theirs }: Match): ReturnType<Rule> {
  if (ours.hasRested || !theirs.hasRested) return undefined;
  return ["leadership has not come to rest in its place", "it has"];
}

/** A finding can outlast its cause by a moment, and `member_slow` is judged on all days. */
function wrongAccusationIn({ sightings, incidents, ordeal }: Course): string | undefined {
  const wrong = sightings.find(
    (one) =>
      one.code !== "member_slow" &&
      one.seconds > 2 &&
      accusedBy(one).length > 0 &&
      ordeal !== undefined &&
      isIn(one.atMs, [{ fromMs: ordeal.fromMs, toMs: ordeal.toMs + ordeal.catchUpMs }]) &&
      !isIn(one.atMs, incidents) &&
      !isExplained(one, ordeal),
  );
  return wrong && `at ${seconds(wrong.atMs)}, ${wrong.code}: ${wrong.message}`;
}
