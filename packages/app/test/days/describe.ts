import { at } from "@quorate/core";
import { seconds } from "./alarm.ts";
import { type Day, describeFault, describeGroup, describeIncident, describeLoad } from "./day.ts";
import { type Course, play } from "./play.ts";
import { type Build, lastRelease } from "./releases.ts";
import { describeRecovery, type Summary, summaryOf } from "./summary.ts";
import { describeTally, exemptionsOf, meets, tallyAt } from "./tally.ts";
import { releasedVersion } from "./version.ts";

/** How many failed calls of one load a report lists. */
const listedCountMax = 5;

/** What `build` makes of `day`, in words, with the results of the last release beside each load. */
export async function describeDay(build: Build, day: Day): Promise<string[]> {
  const course = await play(build, day);
  const columns: [string, Summary][] = [
    ["judged", summaryOf(day, course)],
    [lastRelease, await releasedVersion(lastRelease)(day)],
  ];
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
        lines.push(
          `    ${name.padEnd(7)}${describeTally(tallyAt(tallies, { phase: offset, place }))}`,
        );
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
