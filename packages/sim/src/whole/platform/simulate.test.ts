import { describe, expect, test } from "vitest";
import { longTest, sampled } from "../../../../../scripts/suite/effort.ts";
import { seedsFor } from "../../../test/seeds.ts";
import type { DeployPlan, JobPlan } from "../plan/deploy-plan.ts";
import { type DeployCoverageKind, deployCoverageKinds } from "./context.ts";
import { runDeploys, simulateDeploys } from "./simulate.ts";

/** Three members on machines of their own, which know nothing of processes or boots, and do nothing. */
const idle: DeployPlan = {
  seed: 1,
  memberCount: 3,
  clientCount: 0,
  sharesMachine: false,
  hasProcesses: false,
  hasUptime: false,
  snapshotEveryCount: 100_000,
  jobs: [],
  taskBlockMs: undefined,
  takesLocks: false,
  leaseTtlsMs: [],
  keyTtlMs: undefined,
  episodes: [],
  hasOperator: false,
};
const oneMachine = { sharesMachine: true, hasProcesses: true };
const poll: JobPlan = {
  name: "poll",
  periodMs: 1000,
  runMs: 1,
  failurePerMille: 0,
  retries: 0,
  lateMsMax: 60_000,
  ttlMs: 10_000,
  hasOnError: false,
};
const report: JobPlan = { ...poll, name: "report", periodMs: 30_000, lateMsMax: 15_000 };

/** What must hold, in which world, and what must have occurred there for that to mean anything. */
type Situation = readonly [name: string, plan: Partial<DeployPlan>, seen: DeployCoverageKind];

const situations: readonly Situation[] = [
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
    "store-expire",
  ],
  [
    "a key is gone on time after the whole group was down",
    { keyTtlMs: 60_000, episodes: ["all-down"] },
    "store-expire",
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
    { memberCount: 1, taskBlockMs: 0, episodes: ["hopeless-task"] },
    "warned",
  ],
  [
    "an outvoted clock does not move the job back and forth with members that have just started",
    { clientCount: 1, jobs: [{ ...poll, hasOnError: true }], episodes: ["all-restarted-ahead"] },
    "job-reported",
  ],
  [
    "a job that fails says so",
    { memberCount: 1, jobs: [{ ...poll, periodMs: 5000, failurePerMille: 1000, retries: 1 }] },
    "job-retried",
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
];

describe("in a simulated service", () => {
  test.each(sampled(situations, 2))("%s", async (_, plan, seen) => {
    const { coverage } = await runDeploys({ ...idle, ...plan });
    expect([...coverage.keys()]).toContain(seen);
  });
});

longTest("a plan gives the same run each time", async () => {
  const plan: DeployPlan = { ...idle, takesLocks: true, episodes: ["crash"] };
  expect((await runDeploys(plan)).hash).toBe((await runDeploys(plan)).hash);
});

longTest("seeds of deploys hold, and meet with everything", async () => {
  const unseen = new Set(deployCoverageKinds);
  const varied = [33, 36, 38, 42, 47, 49, 53, 54, 60, 74, 87];
  for (const seed of seedsFor(unseen, { varied, thoroughCount: 100, seedMax: 200 })) {
    for (const kind of (await simulateDeploys(seed)).coverage.keys()) unseen.delete(kind);
  }
  expect([...unseen]).toEqual([]);
});
