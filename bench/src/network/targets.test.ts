import { expect, test } from "vitest";
import type { Outcome } from "./overload.ts";
import { formatNetwork } from "./table.ts";
import { figuresOf } from "./targets.ts";
import type { Tally } from "./tasks.ts";

const tally: Tally = {
  okCount: 100,
  failedCount: 0,
  unknownCount: 0,
  steadyPerSecond: 75,
  medianMs: 20,
  codes: {},
};

/** This outcome just meets every target. */
const outcome: Outcome = {
  overload: {
    bottleneck: { kind: "link", megabitsPerSecond: 8 },
    place: "leader",
    factor: 2,
    bytes: 10_000,
    ms: 1000,
  },
  capacity: 100,
  writes: { ...tally, failedCount: 100, unknownCount: 2 },
  reads: [tally],
  before: tally,
  after: { ...tally, medianMs: 40 },
  electionCount: 0,
  isLockKept: true,
  peakBytes: 2 ** 30,
};

test.each<[string, Partial<Outcome>]>([
  ["met", {}],
  ["MISSED: offered ≥ 1.8", { writes: tally }],
  ["MISSED: succeed ≥ 0.75", { capacity: 101 }],
  ["MISSED: unknown ≤ 2", { writes: { ...outcome.writes, unknownCount: 3 } }],
  ["MISSED: elections ≤ 0", { electionCount: 1 }],
  ["MISSED: lost locks ≤ 0", { isLockKept: false }],
  ["MISSED: failed reads ≤ 0", { reads: [tally, { ...tally, failedCount: 1 }] }],
  ["MISSED: memory ≤ 1024", { peakBytes: 2 ** 30 + 1 }],
  ["MISSED: 5 s after ≤ 40", { after: { ...tally, medianMs: 41 } }],
  ["MISSED: 5 s after ≤ 40", { after: { ...tally, failedCount: 1 } }],
])("a row of the table ends with %s (%#)", (verdict, change) => {
  const figures = figuresOf({ ...outcome, ...change });
  const table = formatNetwork(figures.map((each) => ({ ...each, name: `a row: ${each.name}` })));
  expect(table.split("|").at(-2)?.trim()).toBe(verdict);
});
