import { at } from "@quorate/core";
import * as present from "./build.ts";
import { type Day, describeGroup, describeIncident, describeLoad } from "./day.ts";
import { drawDay } from "./draw.ts";
import { type Compare, judge, seconds, type Subject, subjects, type Violation } from "./judge.ts";
import { admissionDays, leadershipDays } from "./named.ts";
import { type Course, play } from "./play.ts";
import { type Build, releasedBuild, type Yardstick, yardsticks } from "./releases.ts";
import { describeTally, meets, type Tallies, talliesOf } from "./tally.ts";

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
export const namedDays: Readonly<Record<string, Day>> = { ...admissionDays, ...leadershipDays };

/** The day of a seed, or the day with a name. */
export function dayOf(key: number | string): Day {
  const day = typeof key === "number" ? drawDay(key) : namedDays[key];
  if (day === undefined) throw new Error(`no day is called ${key}`);
  return day;
}

/** What a release makes of `day`. */
export async function playReleased(version: Yardstick, day: Day): Promise<Tallies> {
  return talliesOf(await play(await releasedBuild(version), day));
}

/** Plays and judges `day`. Rejects if a member fails, or if the day does not end. */
export async function checkDay(day: Day, options: CheckOptions = {}): Promise<Verdict> {
  const { only, build = present } = options;
  const known = new Map<Yardstick, Tallies>();
  const compare: Compare = async (version) => {
    const tallies =
      known.get(version) ?? (await (options.playReleased ?? playReleased)(version, day));
    known.set(version, tallies);
    return tallies;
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
  const columns: [string, Tallies][] = [["judged", talliesOf(course)]];
  for (const version of yardsticks) columns.push([version, await compare(version)]);
  const lines = [describeGroup(day)];
  for (const [offset, { idleMs, loads, incident }] of day.phases.entries()) {
    const played = at(course.phases, offset);
    const span = `${seconds(played.fromMs)} to ${seconds(played.toMs)}`;
    lines.push(`phase ${offset + 1}, after ${idleMs} ms without calls, from ${span}`);
    if (incident !== undefined) lines.push(`  ${describeIncident(incident)}`);
    for (const [place, load] of loads.entries()) {
      lines.push(`  ${describeLoad(load)}`);
      for (const [name, tallies] of columns) {
        lines.push(`    ${name.padEnd(7)}${describeTally(at(at(tallies, offset), place))}`);
      }
      const failed = at(played.loads, place).filter(
        (call) => call.failure !== undefined && !meets(call, course.incidents),
      );
      for (const { beganMs, endedMs, member, failure } of failed.slice(0, listedCountMax)) {
        const when = `${seconds(beganMs)} to ${seconds(endedMs)}`;
        lines.push(`      member ${member}, ${when}: ${failure?.message}`);
      }
    }
  }
  for (const { atMs, group, leader } of course.elections) {
    lines.push(`at ${seconds(atMs)}, member ${leader} leads group ${group}`);
  }
  for (const { atMs, code, message } of course.sightings.filter((one) => one.seconds === 1)) {
    lines.push(`at ${seconds(atMs)}, ${code}: ${message}`);
  }
  return lines;
}
