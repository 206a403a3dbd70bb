import { at } from "@quorate/core";
import * as present from "./build.ts";
import { type Day, describeFault, describeGroup, describeIncident, describeLoad } from "./day.ts";
import { drawBadDay } from "./draw-bad.ts";
import { drawOrdinaryDay } from "./draw-ordinary.ts";
import { drawDay } from "./draw.ts";
import { judge } from "./judge.ts";
import { admissionDays, badDays, leadershipDays } from "./named.ts";
import { type Course, play } from "./play.ts";
import { type Build, releasedBuild, yardsticksOf } from "./releases.ts";
import { describeRecovery, type Summary, summaryOf } from "./summary.ts";
import { describeTally, exemptionsOf, meets } from "./tally.ts";
import { type Compare, seconds, type Subject, subjects, type Violation } from "./violation.ts";

/** How a day is checked. */
export interface CheckOptions {
  /** The mechanism whose violations count. By default, all count. */
  readonly only?: Subject | undefined;
  /** What to judge in place of the present source. */
  readonly build?: Build | undefined;
  /** Stands in for `playReleased`, for example to keep its results. */
  readonly playReleased?: typeof playReleased;
}

/** A day that was played and judged. */
export interface Verdict {
  readonly day: Day;
  readonly course: Course;
  readonly compare: Compare;
  readonly violations: readonly Violation[];
}

/** The days that have a name. */
export const namedDays: Readonly<Record<string, Day>> = {
  ...admissionDays,
  ...leadershipDays,
  ...badDays,
};

const drawers = { ordinary: drawOrdinaryDay, bad: drawBadDay } as const;

/** The day of a kind and a seed, such as `bad:7`, the day of a bare seed, or the day with a name. */
export function dayOf(key: number | string): Day {
  if (typeof key === "number") return drawDay(key);
  const [kind, seed] = key.split(":");
  const day = kind === "ordinary" || kind === "bad" ? drawers[kind](Number(seed)) : namedDays[key];
  if (day === undefined) throw new Error(`no day is called ${key}`);
  return day;
}

/** What a release makes of `day`. */
export async function playReleased(version: string, day: Day): Promise<Summary> {
  return summaryOf(day, await play(await releasedBuild(version), day));
}

/** Plays and judges `day`. Rejects if a member fails, or if the day does not end. */
export async function checkDay(day: Day, options: CheckOptions = {}): Promise<Verdict> {
  const { only, build = present } = options;
  const known = new Map<string, Summary>();
  const compare: Compare = async (version) => {
    const summary =
      known.get(version) ?? (await (options.playReleased ?? playReleased)(version, day));
    known.set(version, summary);
    return summary;
  };
  const course = await play(build, day);
  const all = await judge(day, course, compare);
  const violations = all.filter(({ name }) => only === undefined || subjects[name] === only);
  return { day, course, compare, violations };
}

/** One line for each violation, which begins with its name. */
export function describeViolations(violations: readonly Violation[]): string[] {
  return violations.map(({ name, detail }) => `${name}: ${detail}`);
}

/** How many failed calls of one load a report lists. */
const listedCountMax = 5;

/** The whole day in words, with the results of the releases beside each load. */
export async function describeVerdict({ day, course, compare }: Verdict): Promise<string[]> {
  const columns: [string, Summary][] = [["judged", summaryOf(day, course)]];
  for (const version of yardsticksOf(day)) columns.push([version, await compare(version)]);
  const lines = [describeGroup(day)];
  for (const [offset, { idleMs, loads, incident, fault }] of day.phases.entries()) {
    const played = at(course.phases, offset);
    const span = `${seconds(played.fromMs)} to ${seconds(played.toMs)}`;
    lines.push(`phase ${offset + 1}, after ${idleMs} ms without calls, from ${span}`);
    if (incident !== undefined) lines.push(`  ${describeIncident(incident)}`);
    if (fault !== undefined) {
      lines.push(`  ${describeFault(fault)}`);
      for (const [name, { recovery }] of columns) {
        if (recovery === undefined) continue;
        lines.push(`    ${name.padEnd(7)}${describeRecovery(recovery)}`);
      }
    }
    for (const [place, load] of loads.entries()) {
      lines.push(`  ${describeLoad(load)}`);
      for (const [name, { tallies }] of columns) {
        lines.push(`    ${name.padEnd(7)}${describeTally(at(at(tallies, offset), place))}`);
      }
      const failed = at(played.loads, place).filter(
        (call) => call.failure !== undefined && !meets(call, exemptionsOf(day, load, course)),
      );
      for (const { beganMs, endedMs, member, failure } of failed.slice(0, listedCountMax)) {
        const when = `${seconds(beganMs)} to ${seconds(endedMs)}`;
        lines.push(`      member ${member}, ${when}: ${failure?.message}`);
      }
    }
  }
  return [...lines, ...describeEvents(course)];
}

function describeEvents({ elections, stops, sightings }: Course): string[] {
  const events = [
    ...elections.map((one) => ({ ...one, text: `member ${one.leader} leads group ${one.group}` })),
    ...stops.map((one) => ({ ...one, text: `member ${one.member} stops: ${one.message}` })),
    ...sightings
      .filter((one) => one.seconds === 1)
      .map((one) => ({ ...one, text: `${one.code}: ${one.message}` })),
  ];
  return events
    .toSorted((a, b) => a.atMs - b.atMs)
    .map(({ atMs, text }) => `at ${seconds(atMs)}, ${text}`);
}
