// `@quorate/sim` within this repository: what users get, and what only our own packages may use.
export * from "./index.ts";

export { minimize } from "./engine/minimize.ts";
export { modelOptions } from "./explore/explore.ts";
export {
  exploreStandard,
  standardExplorations,
  type StandardExploration,
} from "./explore/standard.ts";
export { historyTextMax } from "./history/event.ts";
export { isWholeScenario } from "./scenarios/parse.ts";
export { nameFailure } from "./scenarios/shrink.ts";
export { describeStep } from "./stage/step.ts";
export { parseScriptedScenario, serviceOfScenario } from "./whole/scripted/scenario.ts";
export { machinesFormat } from "./whole/state-machines/plan.ts";
export type { ScriptedSimulation } from "./whole/scripted/simulation.ts";
export { nameWholeFailure } from "./whole/checks/failure.ts";
export { storeCoverageKinds } from "./whole/plan/coverage.ts";
export { wholeServiceOf } from "./whole/simulate-whole.ts";
export { liveThrough } from "./world/simulate.ts";
export type { RunReport } from "./whole/scripted/report.ts";
export { Coverage, coverageKinds } from "./plan/coverage.ts";
export { cluster, Cluster, type ClusterOptions } from "./world/cluster.ts";
export { World } from "./world/world.ts";
export { drawPlan } from "./plan/plan.ts";
export { type Line, type Scenario } from "./scenarios/scenario.ts";
export { parseScenario } from "./scenarios/parse.ts";
export { ScenarioError } from "./engine/line-parser.ts";
export { play, type Played } from "./scenarios/script.ts";
export { shrink } from "./scenarios/shrink.ts";
export { Stage } from "./stage/stage.ts";
export { JsonTrace } from "./traces/json.ts";
export { playWhole, shrinkWhole } from "./whole/simulate-whole.ts";
export { parseWholeScenario } from "./whole/decisions/scenario.ts";
export { wholeCoverageKinds } from "./whole/plan/coverage.ts";
