import { expect, test } from "vitest";
import { longTest, sampled, sized } from "../suite/effort.ts";
import { isUnmutatedClean, tryMutants, tryUnmutated } from "./campaign.ts";
import { catalogue } from "./catalogue.ts";
import { Build } from "./packages.ts";
import { catchersOf, statusOf } from "./result.ts";

// A few mutants of each kind that are caught quickly, to show that the simulator still detects them.
// `npm run mutants` tries all of them.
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
const range = { starts: [1], seedCountMax: 30 };

const mutants = catalogue.filter(({ id }) => quick.has(id));
const build = new Build();

longTest("the simulator sees nothing in the code as it is", async () => {
  const first = { ...range, seedCountMax: sized(8, 8, range.seedCountMax) };
  expect(isUnmutatedClean(await tryUnmutated(build, mutants, first, 1))).toBe(true);
});

test("the simulator sees deliberate bugs", async () => {
  expect(mutants.length).toBe(quick.size);
  const results = await tryMutants(build, sampled(mutants, 1), range, 1, () => undefined);
  const escaped = results.filter((result) => statusOf(result) !== "caught");
  expect(escaped.map((result) => `${result.mutant.id}: ${catchersOf(result)}`)).toEqual([]);
});
