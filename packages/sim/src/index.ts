export { simulate, SimFailure, type SimOptions, type SimReport } from "./world/simulate.ts";
export { LivenessFailure, type Stall } from "./world/liveness.ts";
export type { CoverageKind } from "./plan/coverage.ts";
export type { WorldOptions } from "./world/world.ts";
export type { Host } from "./stage/host.ts";
export type { SimNode } from "./stage/node.ts";
export type { Answer } from "./stage/answer.ts";
export type {
  ClientPlan,
  Door,
  FaultPlan,
  HostPlan,
  MachineKind,
  NetworkPlan,
  Plan,
} from "./plan/plan.ts";
export type { Cast } from "./stage/cast.ts";
export type { Audience, Stage } from "./stage/stage.ts";
export type { Step } from "./stage/step.ts";
export { TlaTrace, type TlaTraceOptions } from "./tla/trace.ts";
export type { FaultKind } from "./plan/fault-kind.ts";
export type { Flaw } from "./plan/flaw.ts";
export {
  Violation,
  type Disks,
  type InvariantNumber,
  type Checker as Judge,
  type Observer,
} from "./checking/checker.ts";
export { type CallEnd, type History, HistoryRecorder, type Operation } from "./history/history.ts";
export { illegal, type Model } from "./history/model.ts";
export { checkHistory, type CheckOptions, type HistoryVerdict } from "./history/check-history.ts";
export type { OffendingWindow } from "./history/window.ts";
export {
  registerModel,
  registerVocabulary,
  type RegisterInput,
  type RegisterOutput,
} from "./history/register.ts";
export { kvModel, kvVocabulary, type KvInput, type KvOutput, type KvState } from "./history/kv.ts";
export {
  counterModel,
  counterVocabulary,
  type CounterInput,
  type CounterOutput,
} from "./history/counter.ts";
export { listModel, listVocabulary, type ListInput, type ListOutput } from "./history/list.ts";
export {
  simulateWhole,
  type WholeService,
  type SimulateWholeOptions,
  type WholeReport,
} from "./whole/simulate-whole.ts";
export type { WholeObserver, WholeSight } from "./whole/world/observer-feed.ts";
export type { WholeCoverageKind } from "./whole/plan/coverage.ts";
export {
  checkHistoryText,
  type CheckTextOptions,
  type ModelName,
  modelNames,
} from "./history/check-text.ts";
export { describeReport, type HistoryReport } from "./history/report.ts";
export { HistoryError, type HistoryProblem } from "./history/error.ts";
export { type HistoryFormat, historyFormats } from "./history/text-format.ts";
export { formatJsonLines } from "./history/json-lines.ts";
export type { Vocabulary } from "./history/vocabulary.ts";
export { KvOracle, type OracleCall, type OracleOutcome } from "./history/kv-oracle.ts";
export {
  AppFailure,
  simulateApp,
  type AppReport,
  type AppRun,
  type FinishedRun,
  type SimulateAppOptions,
} from "./whole/simulate-app.ts";
export type { App } from "./whole/apps/app.ts";
export { AppDefect, type Committed } from "./whole/checkers/one-log.ts";
export type { AppCall, CallEnding, CallRecord } from "./whole/apps/call.ts";
export type { Draw } from "./engine/draw.ts";
export { describeBound, type Bound } from "./explore/bound.ts";
export { Counterexample } from "./explore/counterexample.ts";
export { explore, type ExploreOptions, type ExploreReport } from "./explore/explore.ts";
export type { CreateNode, ModelNode } from "./explore/model-node.ts";
export type { HostFlaw } from "./explore/host-step.ts";
