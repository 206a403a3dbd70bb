export type { StatePath } from "./drafts/transaction.ts";
export type { ValueCodec } from "./front/codec.ts";
export type { StoreWriteOptions } from "./front/connection.ts";
export type { StoreEntry } from "./front/entries.ts";
export type { KeySelection, StoreKey } from "./front/keys.ts";
export type { Lease, LeaseOptions } from "./front/lease.ts";
export type { Listing, StoreGetOptions, StoreListOptions } from "./front/listing.ts";
export type { Store } from "./facade/store.ts";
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
  JoinOptions,
  LeadOptions,
  Lock,
  LockOptions,
  Participant,
  Participants,
  Presence,
  Tenure,
} from "./locks/coordination.ts";
export type { Flow, JobPlatform, StorePlatform } from "./front/platform.ts";
export { storeOn } from "./facade/view.ts";
export type { ReplicatedReplica } from "./typed/caller.ts";
export { decodeTypedCommand, encodeTypedCommand } from "./typed/command.ts";
export type {
  Platform,
  ReplicatedOptions,
  StateFunctions,
} from "./typed/definition.ts";
export type { ReplicatedQuery } from "./typed/machine.ts";
export {
  type Replicated,
  type ReplicatedCalls,
  replicatedOn,
  type StateChange,
  type StateMachineMaker,
} from "./typed/replicated.ts";
export { decodeTypedResult } from "./typed/result.ts";
export { readImage } from "./typed/snapshot.ts";
export { byteArrayOf, type Bytes, type ByteString, byteStringOf } from "./model/bytes.ts";
export { CompactedError } from "./model/compacted-error.ts";
export {
  endOf,
  endOfKeys,
  type KeyRange,
  type KeyValue,
  type LeaseId,
  noLease,
  prefixRange,
  type Revision,
} from "./model/keys.ts";
export { isLeaseId, newLeaseId } from "./model/lease-id.ts";
export {
  type HistoryLimits,
  keyBytesMax,
  operationCountMax,
  operationTotalMax,
  storedValueBytesMax,
  storeFormat,
  valueBytesMax,
} from "./model/limits.ts";
export type {
  Comparison,
  DeleteOperation,
  Operation,
  OperationResult,
  PutOperation,
  RangeRequest,
  RangeResult,
  TransactionOperation,
} from "./model/operations.ts";
export type {
  Idempotency,
  LeaseState,
  RawChange,
  RawPage,
  RawStore,
  RawWatch,
  RawWriteOptions,
  RawWritten,
  ScanRequest,
  StoreReadOptions,
  WatchBatch,
  WatchRequest,
} from "./model/raw-store.ts";
export type { FormatStatus, StoreStatus } from "./model/status.ts";
export {
  decodeStoreCommand,
  encodeStoreCommand,
  type Step,
  type StoreCommand,
} from "./format/command.ts";
export {
  decodePlainCommand,
  decodePlainResult,
  encodePlainCommand,
  encodePlainResult,
  type NoCommand,
  type PlainCommand,
  type PlainResult,
} from "./format/plain.ts";
export { decodeNumbers, decodeQuestion, encodeNumbers, encodeQuestion } from "./format/question.ts";
export { decodeStoreResult, refusalOfPlain, type StepOutcome } from "./format/result.ts";
export { type SnapshotSummary, summarizeSnapshot } from "./format/summary.ts";
export {
  contentsOf,
  encodeContents,
  type KeyVersion,
  type StoreContents,
  type ViewContents,
} from "./format/contents.ts";
export { type KvAnswer, type KvQuery, type KvValue, StoreMachine } from "./machine/machine.ts";
export { checkCaller, checkRoot } from "./admin/rights.ts";
export { guardRead } from "./state/guard.ts";
export type { GuardedStore } from "./member/calls.ts";
export type { View } from "./state/view.ts";
export { StoreMember } from "./member/member.ts";
export type { StoreMemberOptions, StoreTuning } from "./member/options.ts";
export { checkOperation, checkRangeRequest, onlyReads } from "./model/rules.ts";
export type {
  Job,
  JobAttempt,
  JobOptions,
  JobRun,
  JobStatus,
  JobTrouble,
  JobWork,
} from "./jobs/job.ts";
export { jobSettingsOf } from "./jobs/settings.ts";
export { AccessError, type AccessFlaw } from "./model/access-error.ts";
export {
  type AccessChange,
  type AccessRules,
  type Admin,
  type AdminChange,
  type Alarm,
  anonymous,
  blankAdmin,
  type Caller,
  type Permission,
  root,
  type User,
} from "./model/admin.ts";
