import { expect, test } from "vitest";
import { never } from "./moment.ts";
import { Tallies, tallyCountMax } from "./tallies.ts";
import { Tally } from "./tally.ts";

const at = (nowMs: number, wallMs: number) => ({ nowMs, wallMs });

test("a flood of keys displaces only tallies that the group has counted, and that no call waits for", () => {
  const tallies = new Tallies();
  const needs = [{ unsent: 1 }, { sending: 1 }, { callCount: 1 }];
  const kept = needs.map((need, at) => Object.assign(tallies.add(`kept/${at}`, 0) ?? {}, need));
  for (let key = 0; key < 2 * tallyCountMax; key++) tallies.add(`${key}`, 0);
  expect(tallies.changedBy({ kind: "delete", key: "0", end: "z" }).length).toBeLessThanOrEqual(
    tallyCountMax,
  );
  expect(tallies.changedBy({ kind: "delete", key: "k", end: "l" })).toEqual(kept);
  expect(tallies.get(`${2 * tallyCountMax - 1}`)).toBeDefined();
});

test("there is no room while all tallies have lost counts, until their windows are over", () => {
  const tallies = new Tallies();
  for (let key = 0; key < tallyCountMax; key++) {
    const tally = tallies.add(`${key}`, 0);
    if (tally !== undefined) tally.windowMs = 60_000;
    tally?.lose(1, 0);
  }
  expect(tallies.add("next", 60_000)).toBeUndefined();
  expect(tallies.add("next", 70_000)).toBeDefined();
});

test("an answer that was overtaken changes nothing", () => {
  const tally = new Tally("key");
  tally.learn({ revision: 9, value: 100, lease: "a", leftMs: 500 }, at(0, 0), 0);
  tally.learn({ revision: 8, value: 1, lease: "a", leftMs: 900 }, at(0, 0), 0);
  expect(tally).toMatchObject({ revision: 9, value: 100, endMs: 500 });
});

test("a count refuses calls for a second, by whichever clock is faster", () => {
  const tally = new Tally("key");
  tally.learn({ revision: 9, value: 100, lease: "a", leftMs: 60_000 }, at(0, 5000), 0);
  const clocks = [at(999, 5999), at(1000, 5000), at(0, 6000)];
  expect(clocks.map((clock) => tally.mayRefuse(99, never, clock))).toEqual([true, false, false]);
});
