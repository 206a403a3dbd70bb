import { expect, test } from "vitest";
import type { Call } from "./callers.ts";
import type { Day, Load } from "./day.ts";
import { judge } from "./judge.ts";
import type { Course } from "./play.ts";
import type { Tally } from "./tally.ts";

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

/** The names of the violations, on a day whose write takes 10 ms and whose load took the releases `ms`. */
async function namesOf(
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
  const released: Tally = {
    exemptCount: 10 - servedCount,
    served: Array.from({ length: servedCount }, (_, ordinal) => ordinal),
    failed: [],
    failures: {},
    meanMs: ms,
    longestMs: ms,
    firstMs: ms,
    outageMs: ms,
    hasMetStall: false,
  };
  const violations = await judge(day, { phases, calls, ...calm, ...rest }, async () => ({
    tallies: [[released]],
  }));
  return violations.map(({ name }) => name);
}

test("a failed call counts only if a release had time to spare", async () => {
  expect(await namesOf(steady, refused, 750)).toEqual(["call-failed"]);
  expect(await namesOf(steady, refused, 751)).toEqual([]);
  expect(await namesOf(burst, refused, 250)).toEqual(["call-failed"]);
  expect(await namesOf(burst, refused, 251)).toEqual([]);
  expect(await namesOf({ ...burst, mustSucceed: true }, refused, 251)).toEqual(["call-failed"]);
});

test("a call that meets an incident is exempt", async () => {
  const incidents = [{ fromMs: 10_005, toMs: 11_000 }];
  expect(await namesOf(steady, refused, 10, { incidents })).toEqual([]);
});

test("a failed call does not count if an incident left its fate open in the release", async () => {
  expect(await namesOf(steady, refused, 10, {}, 9)).toEqual([]);
});

test("a steady load may take one write time more than a release allows, and a burst three", async () => {
  expect(await namesOf(steady, callsOf(180), 100)).toEqual([]);
  expect(await namesOf(steady, callsOf(181), 100)).toEqual(["much-slower"]);
  expect(await namesOf(burst, callsOf(200), 100)).toEqual([]);
  expect(await namesOf(burst, callsOf(201), 100)).toEqual(["much-slower"]);
});

test("a burst of reads must succeed, but its time is not compared", async () => {
  expect(await namesOf({ ...burst, isRead: true }, callsOf(201), 100)).toEqual([]);
  expect(await namesOf({ ...burst, isRead: true }, refused, 100)).toEqual(["call-failed"]);
});

test("only the calls of one caller have an order", async () => {
  expect(await namesOf(steady, callsOf(10, { position: 0 }), 10)).toEqual(["out-of-order"]);
  expect(await namesOf(steady, callsOf(10, { position: 0, caller: "other" }), 10)).toEqual([]);
});

test("a stall excuses slow calls, and failed ones only if it takes much of their timeout", async () => {
  const stalls = [{ fromMs: 10_005, toMs: 11_000 }];
  const namesWith = (calls: Call[], forMs: number) =>
    namesOf(steady, calls, 10, { stalls }, 10, { stalls: { everyMs: 10_000, forMs } });
  expect(await namesWith(callsOf(500), 250)).toEqual([]);
  expect(await namesWith(refused, 250)).toEqual(["call-failed"]);
  expect(await namesWith(refused, 251)).toEqual([]);
});

test("a read must see every call to its group that has ended before it began", async () => {
  const read = { isRead: true, beganMs: 10_011, endedMs: 10_020, position: 7 };
  const namesWith = (change: Partial<Call>) =>
    namesOf(steady, callsOf(10, { ...read, ...change }), 10);
  expect(await namesWith({})).toEqual(["stale-read"]);
  expect(await namesWith({ position: 8 })).toEqual([]);
  expect(await namesWith({ beganMs: 10_010 })).toEqual([]);
  expect(await namesWith({ group: 1 })).toEqual([]);
});

test("a warning of overload counts only if a release served the load", async () => {
  const sightings = [
    { atMs: 20_000, member: 1, code: "overloaded", message: "", seconds: 10 },
  ] as const;
  expect(await namesOf(steady, callsOf(10), 10, { sightings })).toEqual(["overload-warned"]);
  expect(await namesOf(steady, callsOf(10), 900, { sightings })).toEqual([]);
});

test("leadership answers for a call that fails at a handover", async () => {
  const elections = [{ atMs: 10_500, group: 0, leader: 2 }];
  const names = await namesOf(steady, refused, 10, { elections });
  expect(names).toEqual(["leader-replaced", "harmed-by-handover"]);
});

test("leadership that does not come to rest is one violation, however often it moves", async () => {
  const unrests = [
    { fromMs: 0, toMs: 5000, end: "restless", hasFault: false, shares: [0, 1, 0] },
  ] as const;
  const elections = [3000, 6000].map((atMs) => ({ atMs, group: 0, leader: 2 }));
  expect(await namesOf(steady, callsOf(10), 10, { unrests, elections })).toEqual(["restless"]);
});
