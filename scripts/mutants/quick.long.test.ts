import { expect, test } from "vitest";
import { sampled, sized } from "../suite/effort.ts";
import { Campaign } from "./campaign.ts";
import { catalogue } from "./catalogue.ts";
import { Simulator } from "./simulator.ts";

// A few mutants of each kind that are caught quickly, to show that the simulator still detects them.
// `node scripts/mutants.ts` tries all of them.
const quick: ReadonlySet<string> = new Set([
  "E2-term-forgotten",
  "E10-minority-is-a-quorum",
  "E12-any-log-wins",
  "R4-tail-acknowledged",
  "R5-match-starts-at-the-end",
  "R10-quorum-of-unsorted",
  "R12-acknowledged-before-durable",
  "D2-applied-is-stored-commit",
  "S9-compacted-beyond-the-snapshot",
  "M8-learners-commit",
  "L2-read-without-round",
]);
const options = { seedCountMax: 30, statistics: false, afterTest: false };

const mutants = catalogue.filter(({ id }) => quick.has(id));
const simulator = new Simulator();

test("the simulator sees nothing in the code as it is", async () => {
  const seeds = Array.from({ length: sized(8, 8, options.seedCountMax) }, (_, at) => at + 1);
  expect(await simulator.firstFailure([], "core", seeds)).toBeUndefined();
});

test("the simulator sees a deliberate bug in whole replicas", async () => {
  const { patches = [] } = catalogue.find(({ id }) => id === "R12-promises-pass-the-write") ?? {};
  expect(await simulator.firstFailure(patches, "whole", [1, 2, 3])).toMatchObject({
    name: "Violation",
  });
});

test("the simulator sees deliberate bugs", async () => {
  expect(mutants.length).toBe(quick.size);
  const tests = { run: () => Promise.reject(new Error("these mutants name no tests")) };
  const campaign = new Campaign({ simulator, tests, catalogue, outcomes: new Map() }, options);
  for (const mutant of sampled(mutants, 1)) {
    const { status, detail } = await campaign.run(mutant);
    expect(status, `${mutant.id}: ${detail}`).toBe("caught");
  }
});
