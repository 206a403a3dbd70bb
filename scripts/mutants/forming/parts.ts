import type { Patch, TestedMutant } from "../mutant.ts";

/** For a bug that the simulator must find in the scenarios of one subject. */
export function scenarios(subject: string): Pick<TestedMutant, "level" | "tests"> {
  return { level: "unit", tests: [`packages/sim/test/platform/${subject}.test.ts`] };
}

/** A change to a file of the package `forming`. */
export function patch(name: string, find: string, replace: string): Patch {
  return { file: `packages/forming/src/${name}.ts`, find, replace };
}
