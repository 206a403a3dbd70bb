// What a group does without a reason: it moves leadership, blames a sound member, or warns of an overload.
import { at } from "@quorate/core";
import { type Alarm, seconds } from "./alarm.ts";
import type { Day } from "./day.ts";
import { type Course, placedWithinMs } from "./play.ts";
import { accusedBy, isExplained, overloadWarnedAfterSeconds } from "./reports.ts";
import { isIn } from "./tally.ts";

/** A warning of overload in the phase at `offset`. It is needless if a release has served that phase. */
export interface OverloadWarning {
  readonly offset: number;
  readonly detail: string;
}

/** The alarms that `course` raises whatever a release does. */
export function ownAlarmsOf(course: Course): Alarm[] {
  const alarms = [calledSlow(course), ...leadershipAlarmsOf(course), wronglyAccused(course)];
  return alarms.filter((alarm) => alarm !== undefined);
}

function calledSlow({ sightings, ordeal }: Course): Alarm | undefined {
  const slow = sightings.find((one) => one.code === "member_slow" && !isExplained(one, ordeal));
  return (
    slow && { name: "member-called-slow", detail: `at ${seconds(slow.atMs)}: ${slow.message}` }
  );
}

function leadershipAlarmsOf({ unrests, elections }: Course): Alarm[] {
  const alarms: Alarm[] = [];
  const unsettled = unrests.find(({ end }) => end !== "rested");
  // After a fault, leadership may have good reasons to wait, so `judgeFault` asks the release.
  if (unsettled !== undefined && unsettled.end !== "rested" && !unsettled.hasFault) {
    const detail =
      `${seconds(placedWithinMs)} after the ${unsettled.fromMs === 0 ? "start" : "incident"}, ` +
      `at ${seconds(unsettled.toMs)}, the members lead ${unsettled.shares.join(", ")} groups`;
    alarms.push({ name: unsettled.end, detail });
  }
  // Leadership that has not come to rest is expected to move later.
  const needless = elections.filter(
    ({ atMs }) => !isIn(atMs, unrests) && atMs < (unsettled?.toMs ?? Infinity),
  );
  const [first] = needless;
  if (first !== undefined) {
    const detail =
      `member ${first.leader} took over at ${seconds(first.atMs)} without an incident, ` +
      `in the first of ${needless.length} such changes`;
    alarms.push({ name: "leader-replaced", detail });
  }
  return alarms;
}

/** A finding can outlast its cause by a moment, and `member_slow` is judged on all days. */
function wronglyAccused({ sightings, incidents, ordeal }: Course): Alarm | undefined {
  if (ordeal === undefined) return undefined;
  const wrong = sightings.find(
    (one) =>
      one.code !== "member_slow" &&
      one.seconds > 2 &&
      accusedBy(one).length > 0 &&
      isIn(one.atMs, [{ fromMs: ordeal.fromMs, toMs: ordeal.toMs + ordeal.catchUpMs }]) &&
      !isIn(one.atMs, incidents) &&
      !isExplained(one, ordeal),
  );
  if (wrong === undefined) return undefined;
  const detail = `at ${seconds(wrong.atMs)}, ${wrong.code}: ${wrong.message}`;
  return { name: "wrongly-accused", detail };
}

/** The first warning of overload in each phase whose loads are meant to fit. */
export function overloadWarningsOf(day: Day, course: Course): OverloadWarning[] {
  return day.phases.flatMap(({ loads, fault }, offset) => {
    // Waiting callers can use all of the capacity, and the warning is then true.
    if (fault?.kind === "overload" || loads.some(({ kind }) => kind === "loop")) return [];
    const { fromMs } = at(course.phases, offset);
    const span = { fromMs, toMs: course.phases[offset + 1]?.fromMs ?? Infinity };
    const warning = course.sightings.find(
      ({ code, seconds: count, atMs }) =>
        code === "overloaded" &&
        count === overloadWarnedAfterSeconds &&
        isIn(atMs, [span]) &&
        !isIn(atMs, course.incidents),
    );
    if (warning === undefined) return [];
    const detail = `phase ${offset + 1}, at ${seconds(warning.atMs)}: ${warning.message}`;
    return [{ offset, detail }];
  });
}
