import { expect, test } from "vitest";
import type { Mutant, Property } from "./mutant.ts";
import { isAlarming, lineOf, type Outcome, staleRecordNotice, summaryOf } from "./outcome.ts";

const mutant = (property: Property): Mutant => ({
  id: "E1-early",
  property,
  level: "core",
  explored: false,
  patches: [],
  why: "A vote leaves early.",
});
const caught: Outcome = { status: "caught", witness: "3", detail: "I7" };
const survived: Outcome = { ...caught, status: "survived", detail: "no seed fails" };

test("a bug that can harm a user must be caught; another may survive, but must run", () => {
  expect(isAlarming(mutant("ES"), caught)).toBe(false);
  expect(isAlarming(mutant("ES"), survived)).toBe(true);
  expect(isAlarming(mutant("CRASH"), survived)).toBe(true);
  expect(isAlarming(mutant("LIVE"), survived)).toBe(false);
  expect(isAlarming(mutant("AVAIL"), survived)).toBe(false);
  expect(isAlarming(mutant("LIVE"), { ...survived, status: "broken" })).toBe(true);
});

test("a bug that a named test is to catch must be caught, whatever it harms", () => {
  expect(isAlarming({ ...mutant("AVAIL"), level: "unit", tests: [] }, survived)).toBe(true);
});

test("lineOf gives the status, and what caught the mutant", () => {
  expect(lineOf(mutant("ES"), caught)).toMatch(/^caught +E1-early +ES +core +seed 3: I7$/);
  expect(lineOf(mutant("ES"), survived)).toMatch(/^SURVIVED .* core +no seed fails$/);
  expect(lineOf(mutant("LIVE"), survived)).toMatch(/^survived /);
  const tested: Mutant = { ...mutant("ES"), level: "unit", tests: [] };
  expect(lineOf(tested, { ...caught, witness: "votes once" })).toMatch(/test “votes once”$/);
});

test("summaryOf counts statuses", () => {
  expect(summaryOf([survived, caught, caught])).toBe("3 mutants: 2 caught, 1 survived");
});

test("staleRecordNotice names the mutants whose seed or test is not the recorded one", () => {
  const recorded = new Map([
    ["E1-early", caught],
    ["E1-rare", caught],
  ]);
  const outcomes = new Map([
    ...recorded,
    ["E1-rare", { ...caught, witness: "4" }],
    ["E1-new", caught],
  ]);
  expect(staleRecordNotice(recorded, recorded)).toBeUndefined();
  expect(staleRecordNotice(recorded, outcomes)).toMatch(/--write --only E1-rare,E1-new$/);
});
