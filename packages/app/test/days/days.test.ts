// @module-tag long
import { expect, test } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import { checkDay, dayOf, describeViolations } from "./check.ts";

test.for(sized([9], [9]))("day %s shows no harm", async (key) => {
  const { violations } = await checkDay(dayOf(key));
  expect(describeViolations(violations)).toEqual([]);
});
