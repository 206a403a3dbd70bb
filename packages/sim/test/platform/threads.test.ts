// Members that have threads of their own. The checkers of the platform watch each of these scenarios.
import { at } from "@quorate/core";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { calmPlatformPlan, type PlatformPlan } from "../services/platform/plan.ts";
import { runPlatform } from "../services/platform/episodes/simulate.ts";
import { leadersOf } from "../services/platform/episodes/steps.ts";
import { hang, nextClaimant } from "../services/platform/episodes/threads.ts";
import type { Platform } from "../services/platform/platform.ts";
import type { AppProcess } from "../services/platform/process.ts";
import { followersOf, formed, poll, traceWriter, warningsOf, writesWithin } from "../platforms.ts";

/** Three members on threads of their own, whose applications have run for a moment. */
async function threaded(plan: Partial<PlatformPlan> = {}): Promise<Platform> {
  const platform = await formed(3, { hasThread: true, skewMs: 0, ...plan });
  await platform.pass(2500);
  return platform;
}

/** Lets `process` throw an uncaught exception, and waits until it has ended. */
async function crashOut(platform: Platform, process: AppProcess | undefined): Promise<void> {
  expect(process).toBeDefined();
  process?.throwUncaught();
  await platform.demand("not-stopped", 1000, () => process?.life.isAlive === false);
}

test("two of three exit at once in turn, and the third serves", async () => {
  const platform = await threaded({ exitPerMille: 1000 });
  await platform.stop([platform.leader]);
  await crashOut(platform, platform.leader);
  await platform.heal();
  expect(platform.leader.status.voters).toHaveLength(1);
  expect(await writesWithin(platform, 7000)).toBe(true);
});

longTest("a blocked application causes an election only if it shares its thread", async () => {
  for (const hasThread of [true, false]) {
    const platform = await threaded({ hasThread });
    const { term } = platform.leader.status;
    platform.leader.block(4000);
    await platform.pass(6000);
    expect(platform.leader.status.term === term).toBe(hasThread);
  }
});

longTest("a hung application loses the lead, while its member goes on voting", async () => {
  const platform = await threaded({ taskBlockMs: 0 });
  const hung = at(leadersOf(platform), 0);
  const { term } = platform.leader.status;
  hang(platform, hung, 15_000);
  await platform.pass(11_000);
  expect(platform.running.filter(({ application }) => application?.holdsAny)).toHaveLength(1);
  expect(hung.application?.holdsAny).toBe(false);
  await platform.pass(6000);
  expect([hung.isVoter, platform.leader.status.term]).toEqual([true, term]);
});

longTest("the lead passes on at the end of an exit, and not before", async () => {
  const platform = await threaded({ taskBlockMs: 0 });
  await crashOut(platform, at(leadersOf(platform), 0));
  expect(await platform.pass(200, () => leadersOf(platform).length > 0)).toBe(true);
});

longTest("a fixed member that exits hands over its leadership", async () => {
  const platform = await threaded({ membership: "fixed" });
  await crashOut(platform, platform.leader);
  expect(platform.running.map(({ status }) => status?.role)).toContain("leader");
});

longTest("an instance whose directory lasts hands over its leadership when it exits", async () => {
  const platform = await threaded({ options: { dataDirLasts: true } });
  await crashOut(platform, platform.leader);
  expect(platform.running.map(({ status }) => status?.role)).toContain("leader");
});

for (const stage of ["sent", "applied"] as const) {
  longTest(`a slot whose claim was ${stage} at an exit is run by another process`, async () => {
    const platform = await threaded({ jobs: [{ ...poll, periodMs: 5000 }] });
    await platform.pass(5000);
    await crashOut(platform, await nextClaimant(platform, stage));
    await platform.pass(1000);
    expect(platform.counts.get("claim-retracted")).toBe(1);
  });
}

longTest("a slot that has begun at an exit does not start again", async () => {
  const platform = await threaded({ jobs: [{ ...poll, runMs: 700 }] });
  const runner = () => platform.running.find(({ application }) => application?.runs.size === 1);
  await platform.pass(2000, () => runner() !== undefined);
  await crashOut(platform, runner());
  const count = platform.counts.get("job-started") ?? 0;
  await platform.pass(3000);
  expect(platform.counts.get("job-started")).toBeGreaterThan(count);
});

longTest("an exit does not take back the claim of a process that was faster", async () => {
  const platform = await threaded({ jobs: [poll] });
  const slow = await nextClaimant(platform, "sent");
  slow?.freeze(2500);
  slow?.block(5000);
  await platform.pass(4999);
  await crashOut(platform, slow);
  await platform.pass(5000);
  platform.checkers.finish();
});

longTest(
  "an application gives up its calls to a member that has stalled, and says so",
  async () => {
    const platform = await threaded();
    const stalled = at(followersOf(platform), 0);
    stalled.freeze(30_000);
    await platform.pass(20_000);
    expect(warningsOf(stalled)).toContain("has not responded for 10 s");
    await platform.heal();
  },
);

longTest("an exit gives up on a member that stays silent for 10 s", async () => {
  const platform = await threaded();
  const stalled = platform.leader;
  stalled.freeze(60_000);
  stalled.throwUncaught();
  await platform.demand("not-stopped", 10_000 + 7000, () => !stalled.life.isAlive);
  expect(platform.counts.has("question-unanswered")).toBe(true);
});

longTest("an application whose member's thread dies gives up its leases at once", async () => {
  const platform = await threaded({ taskBlockMs: 0, leaseTtlsMs: [60_000] });
  const victim = at(leadersOf(platform), 0);
  victim.killThread();
  await platform.pass(2);
  expect(victim.application?.reliesOnLease).toBe(false);
  expect(warningsOf(victim)).toContain("the thread of the store has ended");
});

for (const membership of ["fixed", "forming"] as const) {
  longTest(`${membership} members that exit in a deploy, or throw, miss no slot`, async () => {
    const plan = { hasThread: true, exitPerMille: 1000, takesLocks: true, rests: false };
    const { coverage } = await runPlatform(
      {
        ...calmPlatformPlan(membership),
        ...plan,
        tickMs: 200,
        jobs: [poll],
        episodes: ["roll", "exit"],
      },
      traceWriter,
    );
    expect(coverage.get("exited-after-signal")).toBe(6);
  });
}
