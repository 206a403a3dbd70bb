import { SeededRandom } from "@quorate/core";
import { expect, test } from "vitest";
import { continuedOriginId, newOriginId } from "../rules/origin.ts";
import type { BackupFile, Claim } from "./layout.ts";
import { refusalOf, surplusOf } from "./rights.ts";

const random = new SeededRandom(1);
const [older, holder, younger] = [
  newOriginId(random, 1),
  newOriginId(random, 2),
  newOriginId(random, 3),
];
const continued = continuedOriginId(random, 4, holder);
const service = { clusterId: "test", names: [] };

function backupOf(origin: string, savedAt = 0, index = savedAt): BackupFile {
  return { name: String(savedAt), bytes: 1, number: savedAt, savedAt, origin, index, format: 0 };
}

/** Returns the backups that are left after each of `saved` has been saved in turn, the newest first. */
function keptOf(saved: readonly BackupFile[]): BackupFile[] {
  let kept: BackupFile[] = [];
  for (const backup of saved) {
    const all = [backup, ...kept];
    const surplus = surplusOf(all);
    kept = all.filter((file) => !surplus.includes(file));
  }
  return kept;
}

const usual = { origin: younger, replaced: [""], owner: holder, heldMs: 0 };

test.each<[string, Partial<typeof usual>, string | undefined]>([
  ["the holder", { origin: holder, heldMs: 1 }, undefined],
  ["a younger group", {}, "wrong_identity"],
  ["an older group", { origin: older }, "wrong_identity"],
  ["a relative, while the holder runs", { origin: continued, heldMs: 1 }, "unavailable"],
  ["a relative, once the holder has ended", { origin: continued }, undefined],
  ["a relative that was replaced", { origin: continued, replaced: [continued] }, "wrong_identity"],
  [
    "the group of the backups, after a founder has died",
    { origin: older, owner: older },
    undefined,
  ],
  ["any other group, after a founder has died", { owner: older }, "wrong_identity"],
])("the right to a target: %s", (_, given, code) => {
  const { origin, replaced, owner, heldMs } = { ...usual, ...given };
  const times = { writtenAt: 0, holdMs: 1 };
  const claim: Claim = {
    ...service,
    ...times,
    origin: holder,
    replaced,
    index: 1,
    hasBackups: true,
  };
  const scan = {
    claim,
    heldMs,
    seenMs: 0,
    isDamaged: false,
    abandoned: [],
    claims: [],
    seeds: [],
    backups: [backupOf(owner)],
  };
  expect(refusalOf(service, origin, scan)?.code).toBe(code);
});

test("the three newest backups stay, and the first of the last two hours and days", () => {
  const [minuteMs, lastMinute] = [60_000, 2 * 1440 + 5 * 60 + 30];
  const saved = Array.from({ length: lastMinute + 1 }, (_, at) => backupOf(holder, at * minuteMs));
  const agesMinutes = keptOf(saved).map(({ savedAt }) => lastMinute - savedAt / minuteMs);
  expect(agesMinutes).toEqual([0, 1, 2, 30, 90, 330, 1770]);
});

const secondsFrom = (first: number, count: number): number[] =>
  Array.from({ length: count }, (_, at) => first + at);

test.each([
  ["right after a regular one", [185, 186, 187], [187, 186, 185, 180, 120, 60, 0]],
  ["after a quiet time", [599, 600, 601], [601, 600, 599, 180, 120, 0]],
  ["while instances wait to be replaced", secondsFrom(600, 26), [625, 624, 623, 600, 180, 120, 0]],
  ["for ever", secondsFrom(600, 200), [799, 798, 797, 780, 750, 720, 0]],
  ["by a clock that is behind", [100, 101, 102], [102, 101, 100, 180, 120, 0]],
])("backups that are seconds apart count as one: %s", (_, seconds, expected) => {
  const saved = [0, 60, 120, 180, ...seconds].map((second) => backupOf(holder, second * 1000));
  expect(keptOf(saved).map(({ savedAt }) => savedAt / 1000)).toEqual(expected);
});

test.each([
  ["count as one", holder, [5, 4, 3, 2, 1, 0]],
  ["are those of one group", younger, [5, 4, 3, 0]],
])("backups of the same state %s", (_, origin, expected) => {
  const saved = [0, 1, 2, 3, 4, 5].map((minute) =>
    backupOf(minute === 4 ? origin : holder, minute * 60_000, Math.min(minute, 3)),
  );
  expect(keptOf(saved).map(({ savedAt }) => savedAt / 60_000)).toEqual(expected);
});
