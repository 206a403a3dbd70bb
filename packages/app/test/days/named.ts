import type { Day, Load } from "./day.ts";

const alone = {
  seed: 1,
  service: "replica",
  memberCount: 1,
  roundTripMs: 1,
  linkMbitPerSecond: 1000,
  syncMs: 2,
  diskMBPerSecond: 500,
  callMs: 0,
  commandMs: 0,
} as const;
const three = { ...alone, memberCount: 3 };

const small = { bytes: 16, timeoutMs: 5000, at: "leader" } as const;
const slow = { ...small, kind: "burst", timeoutMs: 30_000, isSlow: true } as const;

function steady(perSecond: number, seconds: number): Load {
  return { ...small, kind: "steady", perSecond, count: perSecond * seconds };
}

function burst(count: number, bytes: number): Load {
  return { ...small, kind: "burst", count, bytes };
}

/** Days on which the admission of 0.7.0 or 0.8.0 does harm. */
export const admissionDays: Readonly<Record<string, Day>> = {
  "burst-after-slow-calls": {
    ...alone,
    callMs: 20,
    slowMs: 4480,
    phases: [
      { idleMs: 0, loads: [{ ...slow, count: 1 }] },
      { idleMs: 0, loads: [{ ...slow, count: 2 }] },
      { idleMs: 10_000, loads: [burst(100, 16)] },
    ],
  },
  "short-timeouts-at-a-database": {
    ...alone,
    callMs: 40,
    phases: [
      { idleMs: 0, loads: [steady(100, 2)] },
      { idleMs: 0, loads: [{ ...steady(100, 10), timeoutMs: 130 }] },
    ],
  },
  "first-import-with-slow-syncs": {
    ...alone,
    syncMs: 300,
    phases: [
      { idleMs: 0, loads: [{ ...small, kind: "loop", callerCount: 1, count: 5 }] },
      { idleMs: 0, loads: [{ ...burst(100, 100_000), timeoutMs: 3600 }] },
    ],
  },
  "first-burst-at-a-distant-follower": {
    ...three,
    roundTripMs: 150,
    phases: [
      {
        idleMs: 0,
        loads: [{ ...burst(120, 100_000), at: "follower", timeoutMs: 3500, mustSucceed: true }],
      },
    ],
  },
  "a-few-hasty-callers": {
    ...alone,
    callMs: 40,
    phases: [
      { idleMs: 0, loads: [steady(50, 15), { ...steady(10, 15), timeoutMs: 10, isHasty: true }] },
    ],
  },
  "bursts-beside-small-writes": {
    ...three,
    syncMs: 150,
    phases: [
      {
        idleMs: 0,
        loads: [
          { ...steady(20, 22), at: "follower" },
          ...[5000, 10_000, 15_000, 20_000].map((afterMs) => ({
            ...burst(280, 17_000),
            afterMs,
            timeoutMs: 1000,
            mustSucceed: true,
          })),
        ],
      },
    ],
  },
  "first-burst-at-a-database": {
    ...alone,
    callMs: 1200,
    phases: [{ idleMs: 0, loads: [{ ...burst(100, 16), mustSucceed: true }] }],
  },
};

/** Days on which a member could be blamed wrongly, or leadership could move and not come back. */
export const leadershipDays: Readonly<Record<string, Day>> = {
  "hosts-after-a-silent-link": {
    ...three,
    service: "hosts",
    shardCount: 12,
    phases: [
      {
        idleMs: 3000,
        loads: [{ ...steady(60, 15), at: "all" }],
        incident: { kind: "silence", at: "leader", afterMs: 3000, forMs: 4000 },
      },
    ],
  },
  "preferred-member-after-its-replay": {
    ...three,
    commandMs: 5,
    priorities: [10],
    phases: [
      { idleMs: 0, loads: [{ ...small, kind: "loop", callerCount: 5, count: 5000 }] },
      {
        idleMs: 60_000,
        loads: [],
        incident: { kind: "close", at: "leader", afterMs: 0, forMs: 2000 },
      },
    ],
  },
  "follower-restarts-beside-databases": {
    ...three,
    callMs: 100,
    isDurable: true,
    phases: [
      { idleMs: 0, loads: [steady(4, 25)] },
      {
        idleMs: 1000,
        loads: [],
        incident: { kind: "close", at: "follower", afterMs: 0, forMs: 1000 },
      },
      { idleMs: 20_000, loads: [] },
    ],
  },
  "short-cut-with-a-priority": {
    ...three,
    priorities: [10],
    phases: [
      {
        idleMs: 0,
        loads: [{ ...steady(10, 30), at: "all", timeoutMs: 500 }],
        incident: { kind: "silence", at: "leader", afterMs: 2000, forMs: 4000 },
      },
    ],
  },
  "throttled-processes": {
    ...three,
    seed: 2,
    quotaMs: 25,
    phases: [{ idleMs: 0, loads: [{ ...steady(10, 30), at: "all" }] }],
  },
  "throttled-hosts": {
    ...three,
    seed: 24,
    service: "hosts",
    shardCount: 3,
    quotaMs: 25,
    phases: [{ idleMs: 0, loads: [{ ...steady(5, 30), at: "follower" }] }],
  },
  "slow-database-everywhere": {
    ...three,
    callMs: 1500,
    phases: [{ idleMs: 0, loads: [{ ...steady(5, 120), at: "all" }] }],
  },
  "equal-disks-that-stall": {
    ...three,
    stalls: { everyMs: 20_000, forMs: 1000 },
    phases: [{ idleMs: 0, loads: [steady(5, 300)] }],
  },
};

const lasting = { at: "leader", afterMs: 1000, forMs: 25_000 } as const;

/** Days with a fault that some version has got over worse than an earlier release does. */
export const badDays: Readonly<Record<string, Day>> = {
  "leader-with-a-bad-sector": {
    ...three,
    phases: [
      {
        idleMs: 0,
        loads: [{ ...steady(8, 12), bytes: 100_000 }],
        fault: { ...lasting, kind: "bad-sector", absent: "follower", absentMs: 10_000 },
      },
    ],
  },
  "overload-with-short-timeouts": {
    ...alone,
    commandMs: 20,
    phases: [
      {
        idleMs: 0,
        loads: [{ ...steady(100, 25), timeoutMs: 200, afterMs: lasting.afterMs }],
        fault: { ...lasting, kind: "overload" },
      },
    ],
  },
  "full-disk-without-snapshots": {
    ...alone,
    seed: 256_522_166,
    roundTripMs: 2,
    diskMBPerSecond: 50,
    callMs: 100,
    commandMs: 2,
    phases: [
      {
        idleMs: 300,
        loads: [
          { ...burst(1000, 2000), timeoutMs: 30_000 },
          { ...steady(5, 5), isRead: true },
        ],
      },
      {
        idleMs: 0,
        loads: [
          steady(2, 38),
          { ...steady(2, 38), isRead: true },
          { ...steady(1, 28), bytes: 100_000, timeoutMs: 30_000, shard: 0 },
        ],
        fault: { ...lasting, kind: "full-disk", afterMs: 3000 },
      },
    ],
  },
};
