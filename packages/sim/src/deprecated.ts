// Released names that `quorate/sim` keeps for the programs that use them. Nothing new joins them.

/** @deprecated Use `simulate`. */
export { liveThrough } from "./world/simulate.ts";
/** @deprecated Use `simulate`. */
export { demandLiveness, drawHealing } from "./world/liveness.ts";
/** @deprecated Use `shrink` or `shrinkWhole`. */
export { minimize, type MinimizeOptions } from "./engine/minimize.ts";
/** @deprecated Use `shrink` or `shrinkWhole`. */
export { nameFailure } from "./scenarios/shrink.ts";
/** @deprecated Use `shrink` or `shrinkWhole`. */
export { nameWholeFailure } from "./whole/checks/failure.ts";
/** @deprecated Use `explore`. */
export { modelOptions } from "./explore/explore.ts";
/** @deprecated Use `explore`. */
export {
  exploreStandard,
  standardExplorations,
  type StandardExploration,
} from "./explore/standard.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { describeStep } from "./stage/step.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { isWholeScenario } from "./scenarios/parse.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { storeCoverageKinds } from "./whole/plan/coverage.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { wholeServiceOf } from "./whole/simulate-whole.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { unitsPerTick } from "./plan/plan.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { historyTextMax } from "./history/event.ts";
