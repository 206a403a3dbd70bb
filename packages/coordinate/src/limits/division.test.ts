import { expect, test } from "vitest";
import { divide, excessFor, kindOf, wholeParts } from "./division.ts";
import { type WaitCause, Waits } from "./waits.ts";

/** How many calls each process may allow, from the oldest, once all have renewed their shares. */
function callsOf(excess: number, livingCount: number, deadParts = 0): number[] {
  const held: number[] = [];
  for (let turn = 0; turn < 3 * livingCount; turn++) {
    const own = turn % livingCount;
    const others = held.map((parts, at) => ({ parts, isLiving: true, isOlder: at < own }));
    others[own] = { parts: deadParts, isLiving: false, isOlder: true };
    held[own] = divide(kindOf({ excess, windowMs: 1000 }), others).parts;
    expect(held.reduce((sum, parts) => sum + parts, deadParts)).toBeLessThanOrEqual(wholeParts);
  }
  return held.map((parts) => Math.floor((excess * parts) / wholeParts));
}

/** The warnings after 40 seconds in which every call of so many has waited. */
function warningsOf(cause: WaitCause, every = 1): string[] {
  const warnings: string[] = [];
  const waits = new Waits((reason) => warnings.push(reason));
  for (let second = 0; second < 40; second++) {
    waits.callCount += every;
    waits.note(cause, 1000 * second);
  }
  return warnings;
}

function smallShare(limit: number, cost: number, deadFraction = 0): WaitCause {
  return { kind: "share", limit, cost, division: { parts: 0, livingCount: 3, deadFraction } };
}

test("the living divide what is free in whole calls, and nobody takes more than a third", () => {
  expect(callsOf(30, 1)).toEqual([10]);
  expect(callsOf(1, 3)).toEqual([1, 0, 0]);
  expect(callsOf(10, 4)).toEqual([3, 3, 2, 2]);
  expect(callsOf(12, 3, wholeParts / 2)).toEqual([2, 2, 2]);
  expect(callsOf(12, 2, wholeParts - 1)).toEqual([0, 0]);
});

test("excessFor finds the least tolerance that gives every process a cost", () => {
  for (const livingCount of [1, 3, 7, 13]) {
    for (const cost of [2, 5, 19]) {
      const excess = excessFor(cost, livingCount, 0);
      expect(Math.min(...callsOf(excess, livingCount))).toBeGreaterThanOrEqual(cost);
      expect(Math.min(...callsOf(excess - 1, livingCount))).toBeLessThan(cost);
    }
  }
  expect([excessFor(1, 3, 0.25), excessFor(1, 121, 0)]).toEqual([4, Infinity]);
});

test("the tolerance that a warning advises is enough, also after rounding", () => {
  for (let cost = 1; cost <= 33; cost++) {
    const advised = /A tolerance of ([\d.]+)/.exec(warningsOf(smallShare(100, cost)).join())?.[1];
    expect(Math.min(...callsOf(Math.floor(100 * Number(advised)), 3))).toBeGreaterThanOrEqual(cost);
  }
});

test.for<[string, WaitCause]>([
  ["too many processes", { kind: "crowd" }],
  ["has to read the count", { kind: "read" }],
  ["hold 75 % of the tolerance", smallShare(100, 1, 0.75)],
  ["No tolerance is large enough", smallShare(2, 1)],
  ["the 10 calls that a visitor makes at once", smallShare(100, 10)],
])("a warning says '%s' only if most calls wait", ([text, cause]) => {
  expect([warningsOf(cause), warningsOf(cause, 3)]).toEqual([[expect.stringContaining(text)], []]);
});
