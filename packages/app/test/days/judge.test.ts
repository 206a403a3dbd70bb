import { expect, test } from "vitest";
import type { Call } from "./callers.ts";
import type { Day, Load } from "./day.ts";
import { isFlawless, judge } from "./judge.ts";
import { madeUpTally } from "./made-up-tally.ts";
import type { Course } from "./play.ts";
import { summaryOf } from "./summary.ts";

const steady: Load = {
  kind: "steady",
  perSecond: 10,
  count: 10,
  bytes: 16,
  timeoutMs: 1000,
  at: "leader",
};
const burst: Load = { ...steady, kind: "burst" };

/** Ten calls that begin 10 s into the day and take `ms`. The last one is changed by `last`. */
function callsOf(ms: number, last: Partial<Call> = {}): Call[] {
  return Array.from({ length: 10 }, (_, position) => ({
    member: 1,
    group: 0,
    isRead: false,
    caller: "one",
    ordinal: position,
    beganMs: 10_000,
    endedMs: 10_000 + ms,
    position,
    ...(position === 9 && last),
  }));
}

const refused = callsOf(10, { position: undefined, failure: { code: "busy", message: "" } });

/** The names of the wrong results and alarms, on a day whose write takes 10 ms and whose load took the releases `ms`. */
function namesOf(
  load: Load,
  calls: Call[],
  ms: number,
  rest: Partial<Course> = {},
  servedCount = 10,
  equipment: Partial<Day> = {},
) {
  const day: Day = {
    seed: 1,
    service: "replica",
    memberCount: 3,
    roundTripMs: 5,
    linkMbitPerSecond: 1000,
    syncMs: 5,
    diskMBPerSecond: 500,
    callMs: 0,
    commandMs: 0,
    phases: [{ idleMs: 0, loads: [load] }],
    ...equipment,
  };
  const phases = [{ fromMs: 10_000, toMs: 30_000, loads: [calls] }];
  const calm = { incidents: [], stalls: [], stops: [], unrests: [], elections: [], sightings: [] };
  const released = { ...madeUpTally(servedCount, ms), exemptCount: 10 - servedCount };
  const ours = summaryOf(day, { phases, calls, unserved: [], unapplied: [], ...calm, ...rest });
  const theirs = { wrongResults: [], ownAlarms: [], overloadWarnings: [], tallies: [[released]] };
  const alarms = judge(day, ours, theirs);
  // No release plays a flawless day, so none may be needed to see an alarm.
  if (isFlawless(day, ours)) expect(alarms).toEqual([]);
  return [...ours.wrongResults, ...alarms].map(({ name }) => name);
}

test("a failed call counts only if a release had time to spare", () => {
  expect(namesOf(steady, refused, 750)).toEqual(["call-failed"]);
  expect(namesOf(steady, refused, 751)).toEqual([]);
  expect(namesOf(burst, refused, 250)).toEqual(["call-failed"]);
  expect(namesOf(burst, refused, 251)).toEqual([]);
  expect(namesOf({ ...burst, mustSucceed: true }, refused, 251)).toEqual(["demand-missed"]);
});

test("a call that meets an incident is exempt", () => {
  const incidents = [{ fromMs: 10_005, toMs: 11_000 }];
  expect(namesOf(steady, refused, 10, { incidents })).toEqual([]);
});

test("a failed call does not count if an incident left its fate open in the release", () => {
  expect(namesOf(steady, refused, 10, {}, 9)).toEqual([]);
});

test("a steady load may take one write time more than a release allows, and a burst three", () => {
  expect(namesOf(steady, callsOf(180), 100)).toEqual([]);
  expect(namesOf(steady, callsOf(181), 100)).toEqual(["much-slower"]);
  expect(namesOf(burst, callsOf(200), 100)).toEqual([]);
  expect(namesOf(burst, callsOf(201), 100)).toEqual(["much-slower"]);
});

test("a burst of reads must succeed, but its time is not compared", () => {
  expect(namesOf({ ...burst, isRead: true }, callsOf(201), 100)).toEqual([]);
  expect(namesOf({ ...burst, isRead: true }, refused, 100)).toEqual(["call-failed"]);
});

test("only the calls of one caller have an order", () => {
  expect(namesOf(steady, callsOf(10, { position: 0.5 }), 10)).toEqual(["out-of-order"]);
  expect(namesOf(steady, callsOf(10, { position: 0.5, caller: "other" }), 10)).toEqual([]);
});

test("a write is lost if another one of its group takes its position", () => {
  expect(namesOf(steady, callsOf(10, { position: 3, caller: "other" }), 10)).toEqual([
    "lost-write",
  ]);
  expect(namesOf(steady, callsOf(10, { position: 3, caller: "other", group: 1 }), 10)).toEqual([]);
});

test("a write must take effect after every call that has ended before it began", () => {
  const later = { caller: "other", beganMs: 10_011, endedMs: 10_020, position: 7.5 };
  expect(namesOf(steady, callsOf(10, later), 10)).toEqual(["lost-write"]);
  expect(namesOf(steady, callsOf(10, { ...later, beganMs: 10_010 }), 10)).toEqual([]);
});

test("a stall excuses slow calls, and failed ones only if it takes much of their timeout", () => {
  const stalls = [{ fromMs: 10_005, toMs: 11_000 }];
  const namesWith = (calls: Call[], forMs: number) =>
    namesOf(steady, calls, 10, { stalls }, 10, { stalls: { everyMs: 10_000, forMs } });
  expect(namesWith(callsOf(500), 250)).toEqual([]);
  expect(namesWith(refused, 250)).toEqual(["call-failed"]);
  expect(namesWith(refused, 251)).toEqual([]);
});

test("a read must see every call to its group that has ended before it began", () => {
  const read = { isRead: true, beganMs: 10_011, endedMs: 10_020, position: 7 };
  const namesWith = (change: Partial<Call>) =>
    namesOf(steady, callsOf(10, { ...read, ...change }), 10);
  expect(namesWith({})).toEqual(["stale-read"]);
  expect(namesWith({ position: 8 })).toEqual([]);
  expect(namesWith({ beganMs: 10_010 })).toEqual([]);
  expect(namesWith({ group: 1 })).toEqual([]);
});

test("a warning of overload counts only if a release served the load", () => {
  const sightings = [
    { atMs: 20_000, member: 1, code: "overloaded", message: "", seconds: 10 },
  ] as const;
  expect(namesOf(steady, callsOf(10), 10, { sightings })).toEqual(["overload-warned"]);
  expect(namesOf(steady, callsOf(10), 900, { sightings })).toEqual([]);
});

test("leadership answers for a call that fails at a handover", () => {
  const elections = [{ atMs: 10_500, group: 0, leader: 2 }];
  const names = namesOf(steady, refused, 10, { elections });
  expect(names).toEqual(["leader-replaced", "harmed-by-handover"]);
});

test("leadership that does not come to rest is one violation, however often it moves", () => {
  const unrests = [
    { fromMs: 0, toMs: 5000, end: "restless", hasFault: false, shares: [0, 1, 0] },
  ] as const;
  const elections = [3000, 6000].map((atMs) => ({ atMs, group: 0, leader: 2 }));
  expect(namesOf(steady, callsOf(10), 10, { unrests, elections })).toEqual(["restless"]);
});
