// The check itself is tested on releases, whose faults stay when those of the source are mended.
import type { FindingCode } from "@quorate/runtime";
import { expect, test } from "vitest";
import { checkDay, dayOf } from "./check.ts";
import type { Defect } from "./day.ts";
import { play } from "./play.ts";
import { releasedBuild, yardsticks } from "./releases.ts";
import { summaryOf } from "./summary.ts";

test.for([
  ["burst-after-slow-calls", ["call-failed"]],
  ["short-timeouts-at-a-database", ["call-failed"]],
  ["first-import-with-slow-syncs", ["call-failed"]],
  ["first-burst-at-a-distant-follower", ["call-failed"]],
  ["a-few-hasty-callers", ["overload-warned"]],
  ["first-burst-at-a-database", ["call-failed"]],
  ["hosts-after-a-silent-link", ["not-placed"]],
  ["preferred-member-after-its-replay", ["member-called-slow", "not-placed"]],
  ["follower-restarts-beside-databases", ["member-called-slow"]],
  ["throttled-processes", ["member-called-slow"]],
  ["slow-database-everywhere", ["leader-replaced"]],
] as const)("day %s finds the harm that 0.7.0 does", async ([key, names]) => {
  const { violations } = await checkDay(dayOf(key), { build: await releasedBuild("0.7.0") });
  expect(violations.map(({ name }) => name)).toEqual(names);
});

test.for([
  ["equal-disks-that-stall", ["member-called-slow"]],
  ["leader-with-a-bad-sector", ["late-to-catch-up", "wrongly-accused"]],
  ["overload-with-short-timeouts", ["fault-unreported"]],
] as const)("day %s finds the harm that 0.8.0 does, and none in 0.7.0", async ([key, names]) => {
  const namesOf = async (version: string): Promise<string[]> => {
    const { violations } = await checkDay(dayOf(key), { build: await releasedBuild(version) });
    return violations.map(({ name }) => name);
  };
  expect(await namesOf("0.8.0")).toEqual(names);
  expect(await namesOf("0.7.0")).toEqual([]);
});

test("day bursts-beside-small-writes finds the harm that 0.8.0 does", async () => {
  const build = await releasedBuild("0.8.0");
  const { violations } = await checkDay(dayOf("bursts-beside-small-writes"), { build });
  expect(violations.map(({ name }) => name)).toContain("call-failed");
});

const witnessed = {
  ...dayOf("leader-with-a-bad-sector"),
  hasWitness: true,
  linkMbitPerSecond: 100,
};

test.for<readonly [Defect, FindingCode | undefined]>([
  [{ kind: "away", by: "kill" }, "peer_unreachable"],
  [{ kind: "slow-disk", syncMs: 300, diskMBPerSecond: 10 }, "member_slow"],
  [{ kind: "full-disk" }, "disk_full"],
  [{ kind: "bad-sector", absent: "follower", absentMs: 5000 }, "replica_failed"],
  [{ kind: "cut", peer: "all" }, "peer_unreachable"],
  [{ kind: "narrow", peer: "all", linkMbitPerSecond: 0.5 }, undefined],
])(
  "a follower beside a witness falls behind with the fault %o, and catches up",
  async ([defect, code]) => {
    const load = { kind: "steady", perSecond: 5, count: 150, bytes: 50_000, at: "leader" } as const;
    const fault = { ...defect, at: "follower", afterMs: 1000, forMs: 25_000 } as const;
    const phases = [{ idleMs: 0, loads: [{ ...load, timeoutMs: 5000 }], fault }];
    const day = { ...witnessed, phases };
    const { recovery } = summaryOf(day, await play(await releasedBuild("0.8.0"), day));
    expect(recovery?.report?.code).toBe(code);
    expect(recovery?.catchUpMs).toBeGreaterThan(0);
    expect(recovery?.catchUpMs).toBeLessThan(40_000);
  },
);

test.for(["hosts-after-a-silent-link", "preferred-member-after-its-replay"])(
  "day %s finds no harm in 0.6.0, whose leadership returns",
  async (key) => {
    const { violations } = await checkDay(dayOf(key), { build: await releasedBuild("0.6.0") });
    expect(violations).toEqual([]);
  },
);

const services = ["replica", "sessions", "store", "hosts"] as const;

test.for(yardsticks.flatMap((version) => services.map((service) => [version, service] as const)))(
  "%s plays a day of %s with a restart, and the same way twice",
  async ([version, service]) => {
    const calls = { count: 100, bytes: 200, timeoutMs: 5000, at: "all" } as const;
    const load = { kind: "steady", perSecond: 50, ...calls } as const;
    const day = {
      ...dayOf("first-burst-at-a-distant-follower"),
      service,
      phases: [
        { idleMs: 0, loads: [], incident: { kind: "kill", at: "leader", afterMs: 0, forMs: 200 } },
        { idleMs: 100, loads: [load, { ...load, isRead: true }] },
      ] as const,
    };
    const build = await releasedBuild(version);
    const course = await play(build, day);
    expect(course.calls.filter(({ position }) => position !== undefined)).toHaveLength(200);
    expect(await play(build, day)).toEqual(course);
  },
);
