// `@quorate/sim` within this repository: what users get, and what only our own packages may use.
export * from "./index.ts";

export { minimize, type MinimizeOptions } from "./engine/minimize.ts";
export { modelOptions } from "./explore/explore.ts";
export {
  exploreStandard,
  standardExplorations,
  type StandardExploration,
} from "./explore/standard.ts";
export { historyTextMax } from "./history/event.ts";
export { unitsPerTick } from "./plan/plan.ts";
export { isWholeScenario } from "./scenarios/parse.ts";
export { nameFailure } from "./scenarios/shrink.ts";
export { describeStep } from "./stage/step.ts";
export { serviceOfScenario } from "./whole/scripted/scenario.ts";
export { simulationOf } from "./whole/scripted-simulations.ts";
export { nameWholeFailure } from "./whole/checks/failure.ts";
export { storeCoverageKinds } from "./whole/plan/coverage.ts";
export { wholeServiceOf } from "./whole/simulate-whole.ts";
export { demandLiveness, drawHealing } from "./world/liveness.ts";
export { liveThrough } from "./world/simulate.ts";
export type { RunReport } from "./whole/scripted/world.ts";
