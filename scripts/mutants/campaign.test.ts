import { expect, test } from "vitest";
import { Campaign, type CampaignDeps, type CampaignOptions } from "./campaign.ts";
import type { Mutant, Patch } from "./mutant.ts";
import type { Outcome } from "./outcome.ts";

const patches = [{ file: "vote.ts", find: "late", replace: "early" }];
const common = { id: "E1-0", property: "ES", patches, why: "" } as const;
const simulated = { ...common, level: "core", explored: false } as const;
const tested = { ...common, level: "unit", tests: ["vote.test.ts"] } as const;

interface Given extends Partial<CampaignOptions> {
  /** The recorded seed or test of the mutant, followed by those of other mutants. */
  readonly recorded?: readonly string[];
  /** The seeds and tests that fail with the mutant. The tests are called `a`, `b` and `c`. */
  readonly failing?: readonly (number | string)[];
  readonly failingUnmodified?: readonly (number | string)[];
  readonly errorName?: string;
}

/** A campaign on a fake simulator and fake tests, and the list of all that it has tried. */
function setUp(mutant: Mutant, given: Given) {
  const { recorded = [], failing = [], failingUnmodified = [], errorName = "Violation" } = given;
  const tried: string[] = [];
  const fails = (applied: readonly Patch[], what: number | string): boolean => {
    tried.push(applied.length > 0 ? `${what}` : `control ${what}`);
    return (applied.length > 0 ? failing : failingUnmodified).includes(what);
  };
  const deps: CampaignDeps = {
    simulator: {
      firstFailure(applied, _, seeds) {
        const seed = seeds.find((each) => fails(applied, each));
        const report = { name: errorName, message: "two votes", label: "I7" };
        return Promise.resolve(seed === undefined ? undefined : { seed, ...report });
      },
    },
    tests: {
      run(applied, _, name) {
        const names = ["a", "b", "c"].filter((each) => each === (name ?? each));
        return Promise.resolve({
          failed: names.find((each) => fails(applied, each)),
          passedCount: 1,
        });
      },
    },
    catalogue: recorded.map((_, at) => ({ ...mutant, id: `E1-${at}` })),
    outcomes: new Map<string, Outcome>(
      recorded.map((witness, at) => [`E1-${at}`, { status: "caught", witness, detail: "" }]),
    ),
  };
  const campaign = new Campaign(deps, {
    seedCountMax: 5,
    afterTest: false,
    ...given,
  });
  return { tried, run: () => campaign.run(mutant) };
}

test.each<[string, Mutant, Given, string, Partial<Outcome>]>([
  [
    "the recorded seed is tried first",
    simulated,
    { recorded: ["9"], failing: [1, 9] },
    "9, control 9",
    { status: "caught", witness: "9", detail: "I7" },
  ],
  [
    "a search begins with the seeds that catch the most other mutants",
    simulated,
    { recorded: ["9", "1", "7", "7"], failing: [2] },
    "9, 7, 1, 2, control 2",
    { status: "caught", witness: "2" },
  ],
  [
    "a mutant that was once caught survives if no seed fails now",
    simulated,
    { recorded: ["9"] },
    "9, 1, 2, 3, 4",
    { status: "survived", witness: "9" },
  ],
  [
    "the level with users has every fifth seed",
    { ...simulated, level: "users" },
    { failing: [11] },
    "1, 6, 11, control 11",
    { status: "caught", witness: "11" },
  ],
  [
    "the level of the voters has the multiples of three from 100 on",
    { ...simulated, level: "voters" },
    { failing: [108] },
    "102, 105, 108, control 108",
    { status: "caught", witness: "108" },
  ],
  [
    "a seed that fails without the mutant catches nothing",
    simulated,
    { recorded: ["1"], failing: [1], failingUnmodified: [1], afterTest: true },
    "1, control 1",
    { status: "broken", detail: "the unmodified code fails seed 1 of level core: two votes" },
  ],
  [
    "an accidental error catches nothing",
    simulated,
    { failing: [1], errorName: "TypeError" },
    "1",
    { status: "broken" },
  ],
  [
    "a mutant for the exhaustive search survives if only a seed finds it",
    { ...simulated, explored: 7 },
    { failing: [1] },
    "1, control 1, 7",
    { status: "survived" },
  ],
  [
    "a mutant for the exhaustive search is caught if both find it",
    { ...simulated, explored: 7 },
    { failing: [7, 1] },
    "1, control 1, 7, control 7",
    { status: "caught", detail: "I7; search: I7" },
  ],
  [
    "after the suite, the exhaustive search needs no control run",
    { ...simulated, explored: 7 },
    { failing: [7, 1], afterTest: true },
    "1, control 1, 7",
    { status: "caught", detail: "I7; search: I7" },
  ],
  [
    "the recorded test is tried first",
    tested,
    { recorded: ["b"], failing: ["a", "b"] },
    "b, control b",
    { status: "caught", witness: "b" },
  ],
  [
    "after the suite, the recorded test needs no control run",
    tested,
    { recorded: ["b"], failing: ["b"], afterTest: true },
    "b",
    { status: "caught" },
  ],
  [
    "a test that a search has found always has a control run",
    tested,
    { recorded: ["c"], failing: ["b"], afterTest: true },
    "c, a, b, control b",
    { status: "caught", witness: "b" },
  ],
  [
    "a test that fails without the mutant catches nothing",
    tested,
    { failing: ["a"], failingUnmodified: ["a"] },
    "a, control a",
    { status: "broken" },
  ],
  ["a mutant survives if no test fails", tested, {}, "a, b, c", { status: "survived" }],
])("%s", async (_, mutant, given, expected, outcome) => {
  const { run, tried } = setUp(mutant, given);
  expect(await run()).toMatchObject(outcome);
  expect(tried.join(", ")).toBe(expected);
});

test("mutants share a control run, and its failure", async () => {
  const { run, tried } = setUp(simulated, { failing: [1], failingUnmodified: [1] });
  expect(await Promise.all([run(), run()])).toMatchObject([
    { status: "broken" },
    { status: "broken" },
  ]);
  expect(tried).toEqual(["1", "1", "control 1"]);
});
