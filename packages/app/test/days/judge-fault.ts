// The harm that only a bad day can show: a version gets over the fault worse than a release does.
import { at } from "@quorate/core";
import { type Alarm, alarmFactor, type AlarmName, seconds } from "./alarm.ts";
import { type Day, describeFault, describeLoad, graceMsOf, type Load } from "./day.ts";
import type { Recovery, Summary } from "./summary.ts";
import { failedBeside, type Tally } from "./tally.ts";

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

const rules: readonly (readonly [AlarmName, Rule])[] = [
  ["more-calls-failed", moreCallsFailed],
  ["late-to-serve", lateToServe],
  ["late-to-catch-up", lateToCatchUp],
  ["fault-unreported", unreported],
  ["not-placed", notPlaced],
];

/** The alarms that `ours` raises beside `theirs` around the fault of `day`, if it has one. */
export function judgeFault(day: Day, ours: Summary, theirs: Summary): Alarm[] {
  const offset = day.phases.findIndex(({ fault }) => fault !== undefined);
  const { fault, loads = [] } = day.phases[offset] ?? {};
  if (fault === undefined) return [];
  const sideOf = ({ tallies, recovery }: Summary): Side => {
    if (recovery === undefined) throw new Error("the fault of the day has not happened");
    return { ...recovery, tallies: at(tallies, offset) };
  };
  const heading = `phase ${offset + 1}, ${describeFault(fault)}`;
  const match = { loads, graceMs: graceMsOf(day), ours: sideOf(ours), theirs: sideOf(theirs) };
  return rules.flatMap(([name, rule]) => {
    const harm = rule(match);
    if (harm === undefined) return [];
    return [{ name, detail: `${heading}: ${harm[0]}; the release: ${harm[1]}` }];
  });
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
  if (failed <= alarmFactor * released + slackCount) return undefined;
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
    if (ms <= alarmFactor * releasedMs + graceMs) continue;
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
  if (ours.catchUpMs <= alarmFactor * share * theirs.catchUpMs + graceMs) return undefined;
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
