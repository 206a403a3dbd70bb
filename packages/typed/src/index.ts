// What other packages of this repository use. What users may import is in packages/app/src/index.ts.
export type { StateMachineMaker } from "@quorate/runtime";
export type { StatePath } from "./drafts/transaction.ts";
export { argumentsOf, ownArguments } from "./machine/arguments.ts";
export type { Caller, ReplicatedReplica, SessionPlace } from "./machine/caller.ts";
export { type LiveAnswer, type LiveProgress, LiveQueries } from "./machine/live.ts";
export { decodeTypedCommand, encodeTypedCommand } from "./machine/command.ts";
export type {
  ArgumentsOf,
  Platform,
  ReplicatedOptions,
  StateFunctions,
} from "./machine/definition.ts";
export { cannotApply, DefinedMachine, type ReplicatedQuery } from "./machine/defined.ts";
export {
  type Definition,
  definitionOf,
  type StateFunction,
  type Step,
} from "./machine/definition.ts";
export { sqliteFormats, type TypedFormat } from "./machine/format.ts";
export {
  type Callable,
  callsOf,
  type Replicated,
  type ReplicatedCalls,
  replicatedOn,
  type ReplicatedWatches,
  type Servable,
  type StateChange,
} from "./machine/replicated.ts";
export { TypedRegistry } from "./machine/registry.ts";
export {
  decodeTypedResult,
  type ErrorClass,
  encodeThrown,
  errorClassesOf,
  isThrown,
  valueOf,
} from "./machine/result.ts";
export { stepNumberOf } from "./machine/step-records.ts";
export { readImage, readSaved } from "./machine/snapshot.ts";
export { decodeData } from "./values/decoder.ts";
export { encodeData } from "./values/encoder.ts";
export { tags } from "./values/tags.ts";
export { contentsOf, copyOf, isObject, kindOf, put } from "./values/plain.ts";
