import { expect, test } from "vitest";
import type { Call } from "./callers.ts";
import type { Day, Fault } from "./day.ts";
import { judgeFault } from "./judge-fault.ts";
import type { Course, Sighting } from "./play.ts";
import { summaryOf } from "./summary.ts";

/** A write takes no time here, so the group has 4 s to get over the start or the end of its fault. */
function dayWith(fault: Fault): Day {
  const calls = { count: 100, bytes: 16, timeoutMs: 60_000, at: "leader" } as const;
  return {
    seed: 1,
    service: "replica",
    memberCount: 3,
    roundTripMs: 0,
    linkMbitPerSecond: 1000,
    syncMs: 0,
    diskMBPerSecond: 500,
    callMs: 0,
    commandMs: 0,
    phases: [{ idleMs: 0, loads: [{ kind: "steady", perSecond: 1, ...calls }], fault }],
  };
}

const lasting = { at: "leader", afterMs: 0, forMs: 100_000 } as const;

interface Story {
  /** So many calls fail, each followed by one that succeeds. */
  readonly failedCount?: number;
  readonly firstCallMs?: number;
  readonly catchUpMs?: number;
  readonly isRestless?: boolean;
  readonly sighting?: Pick<Sighting, "code" | "seconds"> & Partial<Sighting>;
  readonly hasStopped?: boolean;
  readonly isHidden?: boolean;
}

/** Member 1 has the fault. */
function courseOf(story: Story): Course {
  const { failedCount = 0, firstCallMs = 0, catchUpMs = 0, sighting } = story;
  const calls = Array.from({ length: 100 }, (_, ordinal): Call => {
    const beganMs = 1000 * ordinal;
    const fails = ordinal % 2 === 0 && ordinal < 2 * failedCount;
    const end = fails ? { failure: { code: "busy", message: "" } } : { position: ordinal };
    const endedMs = Math.max(beganMs, firstCallMs);
    return { member: 1, group: 0, isRead: false, caller: "", ordinal, beganMs, endedMs, ...end };
  });
  const span = { fromMs: 0, toMs: lasting.forMs };
  const end = story.isRestless === true ? "restless" : "rested";
  return {
    phases: [{ ...span, loads: [calls] }],
    calls,
    incidents: [],
    stalls: [],
    unserved: [],
    unapplied: [],
    elections: [],
    ordeal: { ...span, sinceMs: 0, culprits: [1], catchUpMs, isHidden: story.isHidden },
    unrests: [{ ...span, end, hasFault: true, shares: [] }],
    stops: story.hasStopped === true ? [{ atMs: 1, member: 1, message: "" }] : [],
    sightings:
      sighting === undefined ? [] : [{ atMs: 50_000, member: 1, message: "", ...sighting }],
  };
}

function namesOf(ours: Story, theirs: Story, fault?: Fault): string[] {
  const day = dayWith(fault ?? { kind: "slow-disk", syncMs: 99, diskMBPerSecond: 1, ...lasting });
  const own = summaryOf(day, courseOf(ours));
  const alarms = [...own.ownAlarms, ...judgeFault(day, own, summaryOf(day, courseOf(theirs)))];
  return alarms.map(({ name }) => name);
}

test("half as many calls more may fail, and those that one member gets during an election", () => {
  expect(namesOf({ failedCount: 38 }, { failedCount: 20 })).toEqual([]);
  expect(namesOf({ failedCount: 39 }, { failedCount: 20 })).toEqual(["more-calls-failed"]);
});

test("an outage may last half as long again, and an election more", () => {
  expect(namesOf({ firstCallMs: 7000 }, { firstCallMs: 2000 })).toEqual([]);
  expect(namesOf({ firstCallMs: 7001 }, { firstCallMs: 2000 })).toEqual(["late-to-serve"]);
});

test("catching up may take half as long again, and an election more", () => {
  expect(namesOf({ catchUpMs: 7000 }, { catchUpMs: 2000 })).toEqual([]);
  expect(namesOf({ catchUpMs: 7001 }, { catchUpMs: 2000 })).toEqual(["late-to-catch-up"]);
});

test("a version that has served more may take longer to catch up", () => {
  expect(namesOf({ catchUpMs: 9000 }, { catchUpMs: 2000, failedCount: 50 })).toEqual([]);
});

test("leadership must come to rest only if it does in a release", () => {
  expect(namesOf({ isRestless: true }, {})).toEqual(["not-placed"]);
  expect(namesOf({ isRestless: true }, { isRestless: true })).toEqual([]);
});

test("a fault that a release has reported for a while needs a finding about the faulty member", () => {
  const message = "Node 1 has a slow disk";
  const sighting = { code: "member_slow", message, peers: [1], seconds: 5 } as const;
  expect(namesOf({}, { sighting })).toEqual(["fault-unreported"]);
  expect(namesOf({}, { hasStopped: true })).toEqual(["fault-unreported"]);
  expect(namesOf({}, { sighting: { ...sighting, seconds: 4 } })).toEqual([]);
  expect(namesOf({ sighting: { code: "disk_slow", seconds: 1 } }, { sighting })).toEqual([]);
  const aboutAnother = { sighting: { ...sighting, peers: [2] } };
  expect(namesOf(aboutAnother, { sighting })).toEqual(["member-called-slow", "fault-unreported"]);
});

test("a member that is called slow for another part than the faulty one is no report", () => {
  const narrow = { kind: "narrow", peer: "all", linkMbitPerSecond: 1, ...lasting } as const;
  const calling = (part: string): Story => ({
    sighting: { code: "member_slow", message: `Node 1 has a slow ${part}`, peers: [1], seconds: 5 },
  });
  expect(namesOf({}, calling("network"), narrow)).toEqual(["fault-unreported"]);
  expect(namesOf({}, calling("disk"), narrow)).toEqual([]);
  expect(namesOf(calling("network"), calling("disk"))).toEqual(["fault-unreported"]);
});

test("a bad sector needs a finding only if a read has touched it", () => {
  const fault = { kind: "bad-sector", absent: "follower", absentMs: 0, ...lasting } as const;
  const theirs = { sighting: { code: "task_failing", seconds: 20 } } as const;
  expect(namesOf({ isHidden: false }, theirs, fault)).toEqual(["fault-unreported"]);
  expect(namesOf({ isHidden: true }, theirs, fault)).toEqual([]);
});

test("overload is reported only once its finding has stood long enough for a warning", () => {
  const fault = { kind: "overload", ...lasting } as const;
  const overloaded = (seconds: number): Story => ({ sighting: { code: "overloaded", seconds } });
  expect(namesOf(overloaded(9), overloaded(20), fault)).toEqual(["fault-unreported"]);
  expect(namesOf(overloaded(10), overloaded(20), fault)).toEqual([]);
});

test("a finding may blame only the faulty member, whatever the releases do", () => {
  const sighting = { code: "peer_stalled", peers: [2], seconds: 3 } as const;
  expect(namesOf({ sighting }, { sighting })).toEqual(["wrongly-accused"]);
  expect(namesOf({ sighting: { ...sighting, peers: [1] } }, {})).toEqual([]);
  const ownDisk = { code: "disk_full", member: 2, seconds: 3 } as const;
  expect(namesOf({ sighting: ownDisk }, {})).toEqual(["wrongly-accused"]);
});
