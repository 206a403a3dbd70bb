import { expect, test, vi } from "vitest";
import { Violation } from "../../src/checking/checker.ts";
import { missBound, putOff, waitWithin } from "../../src/engine/patience.ts";
import { WholeLivenessFailure, type WholeStall } from "../../src/whole/checks/liveness.ts";
import { explainFailure } from "../../src/whole/scripted/simulation.ts";
import { LivenessFailure } from "../../src/world/liveness.ts";
import { readCampaign } from "./campaign.ts";
import { followUp, judgeCampaign, type KnownCause, type Verdict } from "./sort.ts";

const listed: KnownCause = {
  service: "witness",
  cause: "The votes are split.",
  seeds: [1],
  frequency: { count: 1, among: 100 },
  stall: "no-leader",
  isMetBy: (_, what) => what.includes("split"),
};
const known = new WholeLivenessFailure("no-leader", "split votes\nn1 candidate");

/** What a campaign prints for a seed that fails with `error`, and when it is repeated, with `again`. */
async function reportOf(seed: number, error: Error, again = error): Promise<string> {
  const { message } = await explainFailure("witness", seed, error, () => Promise.resolve(again));
  return `${message}\ncommit 1234567\n`;
}

function summaryOf(seedCount: number, failureCount: number): string {
  return `whole: ${seedCount} seeds from 1 in 60.0 s, 0.2 simulated hours, ${failureCount} failed\n`;
}

function judge(
  seedCount: number,
  reports: readonly string[],
  cause = listed,
  replay = (_: number) => "",
): Verdict {
  const output = reports.join("") + summaryOf(seedCount, reports.length);
  return judgeCampaign(readCampaign(Math.min(1, reports.length), output, replay), [cause]);
}

test("a campaign without failures passes, unless it has run no seed", () => {
  expect(judge(40, [])).toEqual({ passes: true, lines: ["The swarm passes: 40 seeds, 0 failed."] });
  expect(judge(0, []).passes).toBe(false);
});

test("seeds that meet a listed cause are counted, at either level", async () => {
  const ofCore = new LivenessFailure("no-leader", "split votes");
  expect(judge(40, [await reportOf(7, known), await reportOf(9, ofCore)])).toEqual({
    passes: true,
    lines: [
      "A known cause in 2 of 40 seeds (7, 9), listed with 1 of 100: The votes are split.",
      "The swarm passes: 40 seeds, 2 failed.",
    ],
  });
});

test.for([
  new WholeLivenessFailure("no-leader", "nobody campaigns\nsplit"),
  new WholeLivenessFailure("not-converged", "split votes"),
])("a stall that is not listed fails beside one that is: $message", async (error) => {
  const { passes, lines } = judge(40, [await reportOf(7, known), await reportOf(9, error)]);
  expect(passes).toBe(false);
  expect(lines[1]).toMatch(/^No known cause explains seed 9: /);
});

test("a cause with several stalls explains each of them, and no other", async () => {
  const cause: KnownCause = { ...listed, stall: ["no-leader", "not-serving"] };
  const passes = async (stall: WholeStall): Promise<boolean> =>
    judge(40, [await reportOf(7, new WholeLivenessFailure(stall, "split votes"))], cause).passes;
  expect(await passes("no-leader")).toBe(true);
  expect(await passes("not-serving")).toBe(true);
  expect(await passes("not-converged")).toBe(false);
});

test.for([
  new Violation("I1", "split brain"),
  new Violation("contract", `seed 7: ${known.name}: ${known.message}`),
  new Error(known.message),
])("no entry excuses anything but a failure of liveness: $message", async (error) => {
  const acceptsAll = { ...listed, isMetBy: () => true };
  expect(judge(40, [await reportOf(7, error)], acceptsAll).passes).toBe(false);
});

test("a listed cause fails once it is clearly more frequent", async () => {
  const reports = await Promise.all([1, 2, 3, 4, 5, 6, 7, 8].map((seed) => reportOf(seed, known)));
  expect(judge(400, reports).passes).toBe(true);
  const { passes, lines } = judge(40, reports);
  expect(passes).toBe(false);
  expect(lines[0]).toMatch(/^A known cause has become more frequent, in 8 of 40 seeds/);
});

test("a run that is not deterministic fails, although it meets a listed cause", async () => {
  expect(judge(40, [await reportOf(7, known, new Error("another"))]).passes).toBe(false);
});

test("a seed that is reported in one line is excused only if a replay fails in the same way", async () => {
  const report = await reportOf(7, known);
  const line = report.slice(0, report.indexOf("\n") + 1);
  const replay = vi.fn(() => report);
  expect(judge(40, [line], listed, replay).passes).toBe(true);
  expect(replay).toHaveBeenCalledExactlyOnceWith(7);
  expect(judge(40, [line], listed, () => "seed 7: 90 events in 9 ticks\n").passes).toBe(false);
});

test.for([
  ["has no summary", 1, "seed 7: Error: lost\n"],
  ["was killed after its summary", null, summaryOf(40, 0)],
  ["fails without a failed seed", 1, summaryOf(40, 0)],
  ["counts a failure that it has not reported", 1, `seed 7: Error: lost\n${summaryOf(40, 2)}`],
] as const)("a campaign that %s has crashed", ([, status, output]) => {
  expect(() => readCampaign(status, output, () => "")).toThrow("has crashed");
});

const late = new WholeLivenessFailure("not-converged", "after 100 ms");

/** Judges a seed that has failed with `error`, and whose patient run is `run`. */
async function judgePatiently(first: Error, run: () => unknown, again = first): Promise<Verdict> {
  const campaign = readCampaign(1, (await reportOf(7, first, again)) + summaryOf(40, 1), () => "");
  return judgeCampaign(
    campaign,
    [listed],
    await followUp(campaign.failures, () => Promise.try(run)),
  );
}

/** Waits for something that takes `count` times as long as its bound. */
function takeBounds(count: number): Promise<void> {
  let left = count;
  return waitWithin(
    () => Promise.resolve(--left === 0),
    () => late,
  );
}

test("a seed that misses a bound, and then passes every check, is only counted", async () => {
  expect(await judgePatiently(late, () => takeBounds(10))).toEqual({
    passes: true,
    lines: [
      "Only slow: seed 7: WholeLivenessFailure: liveness: not-converged: after 100 ms",
      "The swarm passes: 40 seeds, 1 failed, 1 of them only slow.",
    ],
  });
  await expect(takeBounds(2)).rejects.toBe(late);
});

test.for<readonly [string, () => unknown]>([
  ["makes no progress in ten times its bound", () => takeBounds(11)],
  [
    "loses a write later",
    () => takeBounds(2).then(() => Promise.reject(new Violation("I12", "lost"))),
  ],
  ["has more wrong with it than slowness", () => putOff(late)],
  ["misses no bound in its patient run", () => takeBounds(1)],
  ["misses another bound in its patient run", () => missBound(() => known)],
])("a seed fails that %s", async ([, run]) => {
  expect((await judgePatiently(late, run)).passes).toBe(false);
});

test("a slow seed fails if it is not deterministic", async () => {
  expect((await judgePatiently(late, () => takeBounds(2), known)).passes).toBe(false);
});

test("a known cause excuses a lasting stall, but no violation that follows it", async () => {
  expect((await judgePatiently(known, () => putOff(known))).passes).toBe(true);
  const { passes, lines } = await judgePatiently(known, () =>
    Promise.reject(new Violation("I12", "lost")),
  );
  expect(passes).toBe(false);
  expect(lines).toContain("A patient run fails with seed 7: Violation: I12: lost");
});
