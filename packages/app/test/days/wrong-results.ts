import { at } from "@quorate/core";
import { seconds, type WrongResult } from "./alarm.ts";
import type { Call } from "./callers.ts";
import { type Day, describeLoad } from "./day.ts";
import type { Course } from "./play.ts";
import { describeTally, hasFailures, meets, type Tallies, tallyAt } from "./tally.ts";

/** The wrong results of `course`. Of each kind, the first one is enough. */
export function wrongResultsOf(day: Day, course: Course, tallies: Tallies): WrongResult[] {
  return [
    lostOrStale(course),
    sharedPosition(course),
    outOfOrder(course),
    neverServed(course) ?? notApplied(course),
    missedDemand(day, tallies),
  ].filter((one) => one !== undefined);
}

function describeCall({ isRead, beganMs, member }: Call): string {
  return `the ${isRead ? "read" : "write"} of ${seconds(beganMs)} at member ${member}`;
}

/** A read must see as far as each call to its group that succeeded before it began, and a write must follow. */
function lostOrStale({ calls }: Course): WrongResult | undefined {
  const ended = calls.toSorted((a, b) => a.endedMs - b.endedMs);
  const known = new Map<number, number>();
  let count = 0;
  for (const call of calls.toSorted((a, b) => a.beganMs - b.beganMs)) {
    for (; at(ended, count).endedMs < call.beganMs; count++) {
      const { group, position = -1 } = at(ended, count);
      known.set(group, Math.max(position, known.get(group) ?? -1));
    }
    const { isRead, position } = call;
    const seen = known.get(call.group) ?? -1;
    if (position === undefined || position > seen || (isRead && position === seen)) continue;
    const detail = `${describeCall(call)} got the position ${position}, after a call saw ${seen}`;
    return { name: isRead ? "stale-read" : "lost-write", detail };
  }
  return undefined;
}

/** This finds a loss among writes that overlap. */
function sharedPosition({ calls }: Course): WrongResult | undefined {
  const writes = new Map<string, Call>();
  for (const call of calls) {
    if (call.isRead || call.position === undefined) continue;
    const key = `${call.group} ${call.position}`;
    const other = writes.get(key);
    writes.set(key, call);
    if (other === undefined) continue;
    const detail = `${describeCall(other)} and ${describeCall(call)} both took effect at ${call.position}`;
    return { name: "lost-write", detail };
  }
  return undefined;
}

function outOfOrder({ calls, incidents }: Course): WrongResult | undefined {
  const latest = new Map<string, Call>();
  for (const call of calls) {
    if (call.isRead || call.position === undefined || meets(call, incidents)) continue;
    const earlier = latest.get(call.caller);
    latest.set(call.caller, call);
    if (earlier?.position === undefined || earlier.position <= call.position) continue;
    const detail = `${describeCall(call)} took effect at ${call.position}, and the one before it at ${earlier.position}`;
    return { name: "out-of-order", detail };
  }
  return undefined;
}

function neverServed({ unserved: [detail] }: Course): WrongResult | undefined {
  return detail === undefined ? undefined : { name: "never-serves", detail };
}

/** This finds a write whose index the empty entry of a new leader has taken. */
function notApplied({ unapplied: [write] }: Course): WrongResult | undefined {
  if (write === undefined) return undefined;
  const detail = `a member has applied no command at ${write.position}, where ${describeCall(write)} took effect`;
  return { name: "lost-write", detail };
}

function missedDemand({ phases }: Day, tallies: Tallies): WrongResult | undefined {
  for (const [offset, { loads }] of phases.entries()) {
    for (const [place, load] of loads.entries()) {
      const tally = tallyAt(tallies, { phase: offset, place });
      if (load.mustSucceed !== true || !hasFailures(tally)) continue;
      const detail = `phase ${offset + 1}, ${describeLoad(load)}: ${describeTally(tally)}`;
      return { name: "demand-missed", detail };
    }
  }
  return undefined;
}
