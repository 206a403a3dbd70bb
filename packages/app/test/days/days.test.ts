// @module-tag long
import { expect, test } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import { knownFaults } from "../../../../scripts/suite/known-faults.ts";
import { checkDay, dayOf, describeViolations, namedDays } from "./check.ts";
import { subjects } from "./judge.ts";
import { admissionDays } from "./named.ts";

/** Small days of replicas, sessions and stores. They are so fast that no release has to be loaded. */
const seeds = [13, 23, 41, 401];

const faults = knownFaults.filter((fault) => "days" in fault);

/** The subjects whose violations on a day are a known fault. */
function excusedOn(key: number | string): readonly string[] {
  return faults.filter(({ days }) => days.includes(key)).map(({ subject }) => subject);
}

const names = sized(Object.keys(admissionDays), Object.keys(namedDays));
const keys = [...seeds, ...names].filter((key) => !excusedOn(key).includes("admission"));

test.for(keys)("day %s shows no harm", async (key) => {
  const { violations } = await checkDay(dayOf(key));
  const unknown = violations.filter(({ name }) => !excusedOn(key).includes(subjects[name]));
  expect(describeViolations(unknown)).toEqual([]);
});
