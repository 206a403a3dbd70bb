import type { SimulatedMutant } from "../mutant.ts";

/** For a bug that seeds of the store must find. */
export const simulated: Pick<SimulatedMutant, "level" | "explored"> = {
  level: "store",
  explored: false,
};

/** For one that those with users must find. */
export const withUsers: Pick<SimulatedMutant, "level" | "explored"> = {
  level: "users",
  explored: false,
};
