// The verdicts on days and runs, with versions that only pretend to play.
import { at } from "@quorate/core";
import { expect, test, vi } from "vitest";
import { Draw } from "../../../sim/src/engine/draw.ts";
import { checkDay, harmOf } from "./check.ts";
import type { Day } from "./day.ts";
import { dayOf } from "./keys.ts";
import { madeUpTally } from "./made-up-tally.ts";
import { replayOf } from "./replays.ts";
import { type Checked, conclude } from "./run.ts";
import { differencesOf, sumsOf } from "./sum.ts";
import type { Summary } from "./summary.ts";
import type { Tally } from "./tally.ts";
import type { Version } from "./version.ts";

const load = { kind: "steady", perSecond: 10, count: 20, bytes: 16, at: "leader" } as const;
const phase = { idleMs: 0, loads: [{ ...load, timeoutMs: 5000 }] };
const day: Day = { ...dayOf("first-burst-at-a-distant-follower"), phases: [phase] };

/** A play in which the calls of each phase take `ms`, and `failedCount` of them fail. */
function playOf({ phases }: Day, ms: number, failedCount = 0): Summary {
  const tallies = phases.map(() => [madeUpTally(load.count, ms, failedCount)]);
  return { wrongResults: [], ownAlarms: [], overloadWarnings: [], tallies };
}

const taking =
  (ms: number): Version =>
  async (played) =>
    playOf(played, ms);
const release = taking(200);

test("a wrong result fails at once", async () => {
  const wrongResults = [{ name: "stale-read", detail: "it saw 3" }] as const;
  const judged = vi.fn<Version>(async () => ({ ...playOf(day, 900), wrongResults }));
  expect(harmOf(await checkDay(day, { judged, release }))).toEqual(["stale-read: it saw 3"]);
  expect(judged).toHaveBeenCalledOnce();
});

test("so does a wrong result in a replay, and a member that fails", async () => {
  const wrongResults = [{ name: "lost-write", detail: "it is gone" }] as const;
  const judged: Version = async ({ seed }) => ({
    ...playOf(day, 900),
    ...(seed === replayOf(day, 2).seed && { wrongResults }),
  });
  expect(harmOf(await checkDay(day, { judged, release }))).toEqual([
    "lost-write: in replay 2, it is gone",
  ]);
  const failing: Version = () => Promise.reject(new Error("member 1 has failed"));
  expect(harmOf(await checkDay(day, { judged: failing, release }))).toEqual([
    expect.stringMatching(/^broken: .*member 1 has failed/),
  ]);
});

test("an alarm is harm only if it returns with other seeds", async () => {
  const unlucky: Version = async ({ seed }) => playOf(day, seed === day.seed ? 900 : 200);
  const verdict = await checkDay(day, { judged: unlucky, release });
  expect(verdict.candidates).toMatchObject([{ name: "much-slower", score: { lossCount: 0 } }]);
  expect(harmOf(verdict)).toEqual([]);
  expect(harmOf(await checkDay(day, { judged: taking(900), release }))).toEqual([
    expect.stringContaining("much-slower (worse in 10 and better in 0 of 10"),
  ]);
});

test("the losses of the release count too", async () => {
  const failingWith =
    (rest: number): Version =>
    async ({ seed }) =>
      playOf(day, 200, Number(seed % 2 === rest));
  const options = {
    judged: failingWith(day.seed % 2),
    release: failingWith(1 - (day.seed % 2)),
  };
  const verdict = await checkDay(day, options);
  expect(verdict.candidates[0]?.score?.winCount).toBeGreaterThan(0);
  expect(harmOf(verdict)).toEqual([]);
});

test("a load whose calls fail with some seeds, and are late with the others, loses with all", async () => {
  const judged: Version = async ({ seed }) =>
    seed % 2 === 0 ? playOf(day, 900) : playOf(day, 200, 1);
  const { candidates } = await checkDay(day, { judged, release });
  expect(candidates).toMatchObject([{ score: { lossCount: 10, replayCount: 10 } }]);
});

test("in a replay, a failed call counts even if the release had little time to spare", async () => {
  const tight: Version = async ({ seed }) => playOf(day, seed === day.seed ? 200 : 4900);
  const judged: Version = async () => playOf(day, 200, 1);
  const { candidates } = await checkDay(day, { judged, release: tight });
  expect(candidates).toMatchObject([{ score: { lossCount: 10, replayCount: 10 } }]);
});

test("an alarm that the release raises too is shown, and is no harm", async () => {
  const ownAlarms = [{ name: "leader-replaced", detail: "" }] as const;
  const judged: Version = async () => ({ ...playOf(day, 200), ownAlarms });
  const verdict = await checkDay(day, { judged, release: judged });
  expect(verdict.candidates).toMatchObject([{ name: "leader-replaced" }]);
  expect(verdict.candidates[0]?.score).toBeUndefined();
  expect(harmOf(verdict)).toEqual([]);
});

test("a replay leaves out the phases after the last alarm", async () => {
  const judged = vi.fn<Version>(async (played) => {
    const { tallies, ...rest } = playOf(played, 200);
    return { ...rest, tallies: tallies.with(1, at(playOf(day, 900).tallies, 0)) };
  });
  await checkDay({ ...day, phases: [phase, phase, phase] }, { judged, release });
  expect(judged.mock.calls.slice(0, 2).map(([{ phases }]) => phases.length)).toEqual([3, 2]);
});

/** Checks a sample of 100 days, whose calls take the judged version `msOf`. */
async function runOf(msOf: (draw: Draw, offset: number) => number) {
  const noisy: Version = async ({ seed }) => playOf(day, new Draw(seed, 1).between(160, 240));
  const days: Checked[] = [];
  for (let offset = 0; offset < 100; offset++) {
    const judged: Version = async ({ seed }) => playOf(day, msOf(new Draw(seed, 2), offset));
    const options = { judged, release: noisy, isSummed: true };
    const verdict = await checkDay({ ...day, seed: offset }, options);
    days.push({ ...verdict, key: String(offset) });
  }
  return conclude(days);
}

test("the sum finds a small loss on all days, but neither noise nor a gain", async () => {
  expect((await runOf((draw) => draw.between(160, 240))).failures).toEqual([]);
  expect((await runOf((draw) => 0.8 * draw.between(160, 240))).failures).toEqual([]);
  expect((await runOf((draw) => 1.1 * draw.between(160, 240))).failures).toEqual([
    expect.stringMatching(/^The sum is worse than in .*: time of writes: 1\.\d+ times on 100 days/),
  ]);
});

test("a loss of a hundredth does not matter, however sure it is", async () => {
  const { lines, failures } = await runOf((_, seed) => 1.01 * new Draw(seed, 1).between(160, 240));
  expect(lines).toContain("  time of writes: 1.010 times on 100 days, 10.0 standard deviations");
  expect(failures).toEqual([]);
});

test("one day with confirmed harm fails a run whose sum is good", async () => {
  const { failures } = await runOf((draw, offset) =>
    offset === 0 ? 900 : 0.8 * draw.between(160, 240),
  );
  expect(failures).toEqual(["Day 0 shows harm."]);
});

const report = { code: "disk_slow", seconds: 9 } as const;
const recovery = { catchUpMs: 100, hasRested: true, report };
const sound = madeUpTally(load.count, 200);

test.for<readonly [string, Partial<Summary>, Partial<Tally>?]>([
  ["time of reads", {}, { meanMs: 220 }],
  ["failed calls", {}, { failed: [0] }],
  ["longest outage", {}, { outageMs: 220 }],
  ["time to catch up", { recovery: { ...recovery, catchUpMs: 110 } }],
  ["unreported faults", { recovery: { ...recovery, report: undefined } }],
  ["needless handovers and findings", { ownAlarms: [{ name: "restless", detail: "" }] }],
])(
  "the sum finds a loss in the figure %s on eleven days, but not on ten",
  ([figure, change, tally]) => {
    const fault = { kind: "full-disk", at: "leader", afterMs: 0, forMs: 1 } as const;
    const bad = {
      ...day,
      phases: [{ idleMs: 0, loads: [{ ...at(phase.loads, 0), isRead: true }], fault }],
    };
    const theirs = { ...playOf(day, 200), recovery };
    const ours = { ...theirs, ...change, tallies: [[{ ...sound, ...tally }]] };
    const worseOn = (length: number): string[] =>
      sumsOf(Array.from({ length }, () => differencesOf(bad, ours, theirs)))
        .filter(({ isWorse }) => isWorse)
        .map((sum) => sum.figure);
    expect(worseOn(11)).toEqual([figure]);
    expect(worseOn(10)).toEqual([]);
  },
);
