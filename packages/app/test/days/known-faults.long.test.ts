import { test } from "vitest";
import { demandFault } from "../../../../scripts/suite/expected-failures.ts";
import { knownFaults } from "../../../../scripts/suite/known-faults.ts";
import { checkDay, dayOf, describeViolations } from "./check.ts";

const cases = knownFaults
  .filter((fault) => "days" in fault)
  .flatMap((fault) => fault.days.map((key) => [key, fault] as const));

test.for(cases)("day %s fails as it is known to", async ([key, fault]) => {
  const { violations } = await checkDay(dayOf(key), { only: fault.subject });
  demandFault(fault, describeViolations(violations));
});
