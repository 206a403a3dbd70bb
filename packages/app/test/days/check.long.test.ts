// The check itself is tested on releases, whose faults stay when those of the source are mended.
import { expect, test } from "vitest";
import { checkDay, dayOf } from "./check.ts";
import { play } from "./play.ts";
import { releasedBuild, yardsticks } from "./releases.ts";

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
    const load = { count: 100, bytes: 200, timeoutMs: 5000, at: "all" } as const;
    const day = {
      ...dayOf("first-burst-at-a-distant-follower"),
      service,
      phases: [
        { idleMs: 0, loads: [], incident: { kind: "kill", at: "leader", afterMs: 0, forMs: 200 } },
        { idleMs: 100, loads: [{ ...load, kind: "steady", perSecond: 50 }] },
      ] as const,
    };
    const build = await releasedBuild(version);
    const course = await play(build, day);
    expect(course.calls.filter(({ position }) => position !== undefined)).toHaveLength(100);
    expect(await play(build, day)).toEqual(course);
  },
);
