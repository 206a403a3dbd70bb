// @module-tag long
import { describe, expect, test } from "vitest";
import { sampled } from "../../../../scripts/suite/effort.ts";
import { poll, traceWriter } from "../platforms.ts";
import { calmPlatformPlan, type JobPlan, type PlatformPlan } from "../services/platform/plan.ts";
import type { PlatformCoverageKind } from "../services/platform/context.ts";
import { runPlatform } from "../services/platform/episodes/simulate.ts";

const oneMachine = { sharesMachine: true, hasProcesses: true };
const report: JobPlan = { ...poll, name: "report", periodMs: 30_000, lateMsMax: 15_000 };

/** What must hold, in which world, and what must have occurred there for that to mean anything. */
type Situation = readonly [name: string, plan: Partial<PlatformPlan>, seen: PlatformCoverageKind];

/** `npm test` runs only the first, which is short. */
const situations: readonly Situation[] = [
  [
    "a job that fails says so",
    { instanceCount: 1, jobs: [{ ...poll, periodMs: 5000, failurePerMille: 1000, retries: 1 }] },
    "job-retried",
  ],
  [
    "a run finishes once although all members are stopped together",
    { jobs: [{ ...report, runMs: 15_000, retries: 1 }], episodes: ["joint-stop"] },
    "stopped-during-run",
  ],
  [
    "a task that begins with a second of synchronous work keeps the lead",
    { taskBlockMs: 1000, episodes: ["blocked-loops"] },
    "lock-led",
  ],
  [
    "only what a dead process had is taken from it",
    {
      ...oneMachine,
      taskBlockMs: 0,
      takesLocks: true,
      jobs: [{ ...poll, runMs: 200 }],
      episodes: ["crash-loop"],
    },
    "process-proven-gone",
  ],
  [
    "a key is gone on time although members restart more often than its ttlMs",
    { keyTtlMs: 60_000, episodes: ["frequent-restarts"] },
    "store-expire-keys",
  ],
  [
    "a key is gone on time after the whole group was down",
    { keyTtlMs: 60_000, episodes: ["all-down"] },
    "store-expire-keys",
  ],
  [
    "the lease of a dead holder ends although members restart more often than its ttlMs",
    { leaseTtlsMs: [60_000], episodes: ["frequent-restarts"] },
    "store-expire",
  ],
  [
    "a lease that is held outlasts restarts, and any time of day of the members",
    { clientCount: 1, leaseTtlsMs: [60_000], episodes: ["all-restarted-ahead"] },
    "process-killed",
  ],
  [
    "a renewal counts for the next leaders of the group",
    {
      clientCount: 1,
      hasUptime: true,
      leaseTtlsMs: [60_000],
      episodes: ["slow-answers", "all-restarted"],
    },
    "process-killed",
  ],
  [
    "the lead passes on at once when its process is known to be gone",
    { ...oneMachine, taskBlockMs: 0, episodes: ["leader-killed"] },
    "process-proven-gone",
  ],
  [
    "a lease is kept while each of its renewals succeeds slowly",
    { leaseTtlsMs: [4000], taskBlockMs: 0, episodes: ["slower-answers"] },
    "lock-led",
  ],
  [
    "dead processes do not keep a slot from being due",
    { jobs: [{ ...report, ttlMs: 120_000 }], episodes: ["restarts-before-slot"] },
    "job-started",
  ],
  [
    "a new version in a crash loop does not outvote the healthy ones",
    { jobs: [poll], episodes: ["crash-loop-of-new-version"] },
    "job-started",
  ],
  [
    "a job that has fallen lateMsMax behind runs slots again",
    { jobs: [{ ...poll, runMs: 700, lateMsMax: 10_000 }], episodes: ["slower-answers"] },
    "job-started",
  ],
  ["a process without a majority says so", { taskBlockMs: 0, episodes: ["no-majority"] }, "warned"],
  [
    "a task that always loses the lead says so",
    { instanceCount: 1, taskBlockMs: 0, episodes: ["hopeless-task"] },
    "warned",
  ],
  [
    "an outvoted clock does not move the job back and forth with members that have just started",
    { clientCount: 1, jobs: [{ ...poll, hasOnError: true }], episodes: ["all-restarted-ahead"] },
    "job-reported",
  ],
  [
    "a job without a majority says so, and that it has missed slots",
    { jobs: [{ ...poll, lateMsMax: 3000, hasOnError: true }], episodes: ["no-majority"] },
    "job-reported",
  ],
  [
    "a rolling deploy misses no slot, and leaves no lock free",
    { jobs: [poll], takesLocks: true, episodes: ["new-version"] },
    "lock-held",
  ],
  [
    "a run that is asked for starts once, and a pause holds, while a new version is deployed",
    {
      jobs: [{ ...poll, runMs: 200, lateMsMax: 3000 }],
      hasOperator: true,
      episodes: ["new-version"],
    },
    "job-paused",
  ],
  [
    "a job that is catching up goes on with the slots of a changed expression",
    {
      seed: 353,
      clientCount: 1,
      jobs: [{ ...poll, runMs: 700, hasOnError: true }],
      episodes: ["kill-majority", "new-version"],
    },
    "job-reported",
  ],
];

describe.each([
  ["with fixed members", "fixed"],
  ["in a group that forms itself", "forming"],
] as const)("%s", (_, membership) => {
  // Only fixed members have clients.
  const possible = situations.filter(
    ([, plan]) => membership === "fixed" || plan.clientCount === undefined,
  );
  test.each(sampled(possible, 1))("%s", async (__, plan, seen) => {
    const options = { expect: plan.instanceCount };
    const { coverage } = await runPlatform(
      { ...calmPlatformPlan(membership), options, ...plan },
      traceWriter,
    );
    expect([...coverage.keys()]).toContain(seen);
  });
});
