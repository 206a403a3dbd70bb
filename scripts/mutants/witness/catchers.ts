import type { SimulatedMutant, TestedMutant } from "../mutant.ts";

/** The folder of the sources that these mutants patch. */
export const runtime = "packages/runtime/src";

/** The simulation of groups with a witness must find the mutant. */
export const simulated: Pick<SimulatedMutant, "level" | "explored"> = {
  level: "witness",
  explored: false,
};

/** A test of who leads must find the mutant. */
export const leading: Pick<TestedMutant, "level" | "tests"> = {
  level: "unit",
  tests: ["packages/runtime/test/witness/leadership.test.ts"],
};
