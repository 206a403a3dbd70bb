import type { SimulatedMutant, TestedMutant } from "../mutant.ts";

/** The folder of the sources that these mutants patch. */
export const runtime = "packages/runtime/src";

/** The simulation of groups with a witness must find the mutant. */
export const simulated: Pick<SimulatedMutant, "level" | "explored"> = {
  level: "witness",
  explored: false,
};

/** A test of whole replicas must find the mutant. */
export const group: Pick<TestedMutant, "level" | "tests"> = {
  level: "unit",
  tests: ["packages/runtime/test/witness.test.ts"],
};

/** A test of the leader's part alone must find the mutant. */
export const keeper: typeof group = { level: "unit", tests: [`${runtime}/witness/keeper.test.ts`] };

/** A test of failovers and changes of the voters beside a witness that lags must find the mutant. */
export const changes: typeof group = {
  level: "unit",
  tests: ["packages/runtime/test/witness-changes.test.ts"],
};

/** A test of who leads must find the mutant. */
export const leading: typeof group = {
  level: "unit",
  tests: ["packages/runtime/test/witness-leadership.test.ts"],
};

/** A test of the founding of a group must find the mutant. */
export const founding: typeof group = {
  level: "unit",
  tests: ["packages/runtime/test/witness-founding.test.ts"],
};
