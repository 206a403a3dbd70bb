// The check itself is tested on releases, whose faults stay when those of the source are mended.
import { at, RaftError } from "@quorate/core";
import type { Clock, FindingCode } from "@quorate/runtime";
import { expect, test } from "vitest";
import { checkDay, harmOf } from "./check.ts";
import type { Day, Defect } from "./day.ts";
import { dayOf } from "./keys.ts";
import { play } from "./play.ts";
import { type Build, releasedBuild, lastRelease } from "./releases.ts";
import { conclude } from "./run.ts";
import { summaryOf } from "./summary.ts";
import { releasedVersion, versionOf } from "./version.ts";

/** The names of the harm that the release `judged` does beside `release`. */
async function harmNamesOf(key: string, judged: string, release: string): Promise<string[]> {
  const { wrongResults, candidates } = await checkDay(dayOf(key), {
    judged: releasedVersion(judged),
    release: releasedVersion(release),
  });
  const confirmed = candidates.filter(({ score }) => score?.isConfirmed);
  return [...wrongResults, ...confirmed].map(({ name }) => name);
}

test.for([
  ["burst-after-slow-calls", "0.6.0", ["call-failed"]],
  ["a-few-hasty-callers", "0.6.0", ["overload-warned"]],
  ["first-burst-at-a-database", "0.6.0", ["demand-missed"]],
  ["preferred-member-after-its-replay", "0.6.0", ["member-called-slow", "not-placed"]],
  ["slow-database-everywhere", "0.8.0", ["leader-replaced"]],
] as const)("day %s finds the harm that 0.7.0 does beside %s", async ([key, release, names]) => {
  expect(await harmNamesOf(key, "0.7.0", release)).toEqual(names);
});

test("day throttled-processes finds the harm that 0.7.0 does, and a wrong order in a replay", async () => {
  const key = "throttled-processes";
  expect(await harmNamesOf(key, "0.7.0", "0.8.0")).toEqual(["out-of-order"]);
  const judged = async (day: Day) => ({
    ...(await releasedVersion("0.7.0")(day)),
    wrongResults: [],
  });
  const verdict = await checkDay(dayOf(key), {
    judged,
    release: releasedVersion("0.8.0"),
  });
  expect(harmOf(verdict)).toEqual([expect.stringMatching(/^member-called-slow/)]);
});

test.for([
  ["leader-with-a-bad-sector", ["wrongly-accused", "late-to-catch-up"]],
  ["overload-with-short-timeouts", ["fault-unreported"]],
] as const)("day %s finds the harm that 0.8.0 does", async ([key, names]) => {
  expect(await harmNamesOf(key, "0.8.0", "0.7.0")).toEqual(names);
});

test("day bad:102616305 finds that 0.9.0 hands over later than 0.8.0", async () => {
  expect(await harmNamesOf("bad:102616305", "0.9.0", "0.8.0")).toContain("harmed-by-handover");
});

interface Result {
  readonly index: number;
}

type Around = (call: () => Promise<Result>, clock: Clock) => Promise<Result>;

/** `build` with a planted fault: the writes of a replica go through `around`, and its reads through `aroundReads`. */
function withFault(build: Build, around: Around, aroundReads: Around = (call) => call()): Build {
  return {
    ...build,
    async openReplica(options: Parameters<Build["openReplica"]>[0]) {
      const replica = await build.openReplica(options);
      const propose = replica.propose.bind(replica);
      const read = replica.read.bind(replica);
      return Object.assign(replica, {
        read: (...args: Parameters<typeof read>) => aroundReads(() => read(...args), options.clock),
        propose: (...args: Parameters<typeof propose>) =>
          around(() => propose(...args), options.clock),
      });
    },
  } as Build;
}

test("the sum finds calls that take 30 % longer, which no single day confirms", async () => {
  const delay: Around = async (call, clock) => {
    const beganMs = clock.now();
    const result = await call();
    await new Promise<void>((resolve) => clock.setTimer(0.3 * (clock.now() - beganMs), resolve));
    return result;
  };
  const delayed = withFault(await releasedBuild(lastRelease), delay, delay);
  const isPlain = ({ service, memberCount }: Day) => service === "replica" && memberCount === 3;
  const keys = Array.from({ length: 100 }, (_, seed) => `ordinary:${seed}`);
  const days = [];
  for (const key of keys.filter((each) => isPlain(dayOf(each)))) {
    const options = { judged: versionOf(delayed), isSummed: true };
    days.push({ ...(await checkDay(dayOf(key), options)), key });
  }
  expect(conclude(days).failures).toEqual([
    expect.stringMatching(/^The sum .* time of writes/),
    expect.stringMatching(/^The sum .* time of reads/),
  ]);
});

test("a write that has succeeded, and that no member has applied, is lost", async () => {
  const loads = [{ kind: "burst", count: 1, bytes: 16, timeoutMs: 5000, at: "leader" }] as const;
  const incident = { kind: "kill", at: "leader", afterMs: 0, forMs: 200 } as const;
  const phases = [
    { idleMs: 5000, loads },
    { idleMs: 0, loads: [], incident },
  ];
  const day = { ...dayOf("short-timeouts-at-a-database"), phases };
  let index = 0;
  // The empty entry of the restarted leader takes the index that is promised here.
  const lying = withFault(await releasedBuild(lastRelease), async (call, clock) => {
    if (index > 0 && clock.now() < 9000) return { index: index + 1 };
    const result = await call();
    ({ index } = result);
    return result;
  });
  expect(harmOf(await checkDay(day, { judged: versionOf(lying) }))).toEqual([
    expect.stringMatching(/^lost-write: a member has applied no command/),
  ]);
});

test("a group that takes no write from some time on has a wrong result", async () => {
  const day = dayOf("short-timeouts-at-a-database");
  const refusing = withFault(await releasedBuild(lastRelease), (call, clock) =>
    clock.now() < 5000 ? call() : Promise.reject(new RaftError("busy", "the queue is stuck")),
  );
  expect((await versionOf(refusing)(day)).wrongResults).toEqual([
    {
      name: "never-serves",
      detail: "member 1 serves no write of group 0: busy: the queue is stuck",
    },
  ]);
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
    const { recovery } = summaryOf(day, await play(await releasedBuild(lastRelease), day));
    expect(recovery?.report?.code).toBe(code);
    expect(recovery?.catchUpMs).toBeGreaterThan(0);
    expect(recovery?.catchUpMs).toBeLessThan(40_000);
  },
);

const services = ["replica", "sessions", "store", "hosts"] as const;

test.for(services)(
  "the last release plays a day of %s with a restart, and the same way twice",
  async (service) => {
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
    const build = await releasedBuild(lastRelease);
    const course = await play(build, day);
    const made = at(course.phases, 1).loads.flat();
    expect(made.filter(({ position }) => position !== undefined)).toHaveLength(200);
    expect(await play(build, day)).toEqual(course);
  },
);
