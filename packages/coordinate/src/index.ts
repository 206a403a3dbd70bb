// What other packages of this repository use. What users may import is in packages/app/src/index.ts.
export { assembleMember, type MemberAssembly } from "./assembly/member.ts";
export {
  runMember,
  type RunningMember,
  storeOverMember,
  type StoreProgram,
} from "./assembly/store.ts";
export type { QuorateStore, Store } from "./facade/store.ts";
export { announceDefault, DefaultFollower, noteDefaultOpener } from "./facade/default.ts";
export { oversightOn } from "./facade/oversight.ts";
export { storeStatusOf } from "./facade/status.ts";
export { storeOn } from "./facade/view.ts";
export { checkFields, checkTolerance, invalid } from "./front/checks.ts";
export { beforeClose, CloseHooks, type HookedRawStore } from "./front/close-hooks.ts";
export { isStructured, type ValueCodec } from "./front/codec.ts";
export { CallScope, Connection, type StoreWriteOptions } from "./front/connection.ts";
export {
  type CallName,
  codeOf,
  decisionOf,
  type Hook,
  type Hooks,
  hooksKey,
  hooksOf,
  isOwnError,
  type Observed,
  type Place,
} from "./front/hooks.ts";
export { type JobSuccess, knownSuccess } from "./jobs/success.ts";
export { type AdapterCounters, countersKey } from "./limits/tolerance.ts";
export type { RateLimit } from "./limits/rate-limit.ts";
export type { KeyName, StoreEntry, Untyped } from "./front/entries.ts";
export { keyOf, type KeySelection, type StoreKey } from "./front/keys.ts";
export type { Lease, LeaseOptions } from "./front/lease.ts";
export type { Listing, StoreGetOptions, StoreListOptions } from "./front/listing.ts";
export {
  disposable,
  type ExitStage,
  type Flow,
  type JobPlatform,
  type PlatformSignal,
  type Processes,
  type SlotAfter,
  type StorePlatform,
} from "./front/platform.ts";
export type {
  StepResult,
  StoreCondition,
  StoreStep,
  StoreTransaction,
  TransactionResult,
} from "./front/transaction.ts";
export type { StoreChange, StoreWatchOptions, UpToDate, Watch } from "./front/watch.ts";
export type {
  StoreDeleted,
  StoreDeleteOptions,
  StorePut,
  StorePutOptions,
} from "./front/writes.ts";
export type {
  Job,
  JobAttempt,
  JobOptions,
  JobRun,
  JobStatus,
  JobTrouble,
  JobWork,
} from "./jobs/job.ts";
export { type JobFindingCode, jobFindingCodes, jobFindingTexts } from "./jobs/findings.ts";
export { JobControls } from "./jobs/controls.ts";
export { jobsPrefix } from "./jobs/records.ts";
export { JobReader } from "./jobs/status.ts";
export { jobSettingsOf } from "./jobs/settings.ts";
export type {
  JoinOptions,
  LeadOptions,
  Lock,
  LockOptions,
  Participant,
  Participants,
  Presence,
  Tenure,
} from "./locks/coordination.ts";
export type {
  LeaseStatus,
  LockPlace,
  LockStatus,
  PresenceStatus,
  StatusPage,
  StatusPageOptions,
} from "./locks/status.ts";
export { type CronField, cronFields, partsOf, runsOnEither } from "./jobs/expression.ts";
export { zoneRemedy } from "./jobs/zones.ts";
export { holdersText } from "./locks/places.ts";
export type { Mirror } from "./mirror/mirror.ts";
export { Link, type Remote, replyMsMax } from "./link/link.ts";
export type { Batch } from "./link/packing.ts";
export { exitPollMs, MemberConnection, stageMsMax } from "./remote/connection.ts";
export { type Departing, MemberServer, type MemberStart } from "./remote/server.ts";
