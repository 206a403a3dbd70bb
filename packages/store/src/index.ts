// What other packages of this repository use. What users may import is in packages/app/src/index.ts.
export { checkCaller, checkRoot, rightsOf } from "./admin/rights.ts";
export { CounterTable, type TableReading } from "./counters/table.ts";
export { decodeStoreCommand, encodeStoreCommand, type Step } from "./format/command.ts";
export {
  contentsOf,
  encodeContents,
  indexFor,
  type KeyVersion,
  type StoreContents,
  type ViewContents,
} from "./format/contents.ts";
export {
  decodePlainCommand,
  decodePlainResult,
  encodePlainCommand,
  encodePlainResult,
  type NoCommand,
  type PlainCommand,
} from "./format/plain.ts";
export { decodeNumbers, decodeQuestion, encodeNumbers, encodeQuestion } from "./format/question.ts";
export { decodeStoreResult, refusalOfPlain } from "./format/result.ts";
export { viewOfChunks, viewOfSnapshot } from "./format/restorer.ts";
export { encodeStoreSnapshot } from "./format/snapshot.ts";
export { Writer } from "./format/writer.ts";
export { type SnapshotSummary, summarizeSnapshot } from "./format/summary.ts";
export { Activities, type Activity } from "./group/activities.ts";
export type { Uptime } from "./leases/clocks.ts";
export { type KvAnswer, type KvQuery, type KvValue, StoreMachine } from "./machine/machine.ts";
export type { GuardedStore } from "./member/calls.ts";
export {
  counterMemoryOf,
  type Glance,
  glanceAt,
  type MemberElsewhere,
  serveOtherThread,
  StoreMember,
  skippedRenewalsOf,
  untilBumped,
} from "./member/member.ts";
export { completeOptions, type StoreMemberOptions } from "./member/options.ts";
export { sealNamed } from "./member/proposer.ts";
export { SimultaneousReads } from "./member/views.ts";
export { AccessError, type AccessErrorCode } from "./model/access-error.ts";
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
export {
  byteArrayOf,
  type Bytes,
  type ByteString,
  byteStringOf,
  compareBytes,
} from "./model/bytes.ts";
export { restoreOf } from "./admin/restore.ts";
export { compactedError, hasChangesAfter } from "./state/view.ts";
export { CompactedError } from "./model/compacted-error.ts";
export { counterIn, type Increment, type Incremented } from "./model/counter.ts";
export {
  endOf,
  endOfKeys,
  type KeyRange,
  type KeyValue,
  type LeaseId,
  noLease,
  isInRange,
  prefixRange,
  type Revision,
} from "./model/keys.ts";
export { isLeaseId, LeaseIds, newLeaseId } from "./model/lease-id.ts";
export { isReservedLease, isReservedOperation, reservedLeaseId } from "./model/reserve.ts";
export { needsSparing, writeSparingReserved } from "./model/sparing.ts";
export {
  historyDefault,
  type HistoryLimits,
  keyBytesMax,
  operationCountMax,
  operationTotalMax,
  storedValueBytesMax,
  storeFormat,
  ttlMsMax,
} from "./model/limits.ts";
export {
  assertKind,
  type Comparison,
  type DeleteOperation,
  mayChange,
  type Operation,
  type OperationResult,
  type PutOperation,
  type RangeRequest,
  type RangeResult,
  transactionIf,
  type TransactionOperation,
  valueBytesOf,
} from "./model/operations.ts";
export {
  bareTurnRequest,
  turnMsMax,
  type TurnRequest,
  type TurnState,
  turnStates,
  withTurnRequest,
} from "./model/turns.ts";
export { isSeries, overlapping, series } from "./model/operations.ts";
export type {
  Idempotency,
  GrantOptions,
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
export {
  checkChoice,
  checkGrant,
  checkHistoryLimits,
  checkIncrement,
  checkLeaseId,
  checkOperation,
  checkRange,
  checkRangeRequest,
  checkWhole,
} from "./model/rules.ts";
export type { FormatStatus } from "@quorate/runtime";
export type { StoreStatus } from "./model/status.ts";
export { guardRead, mayRead } from "./state/guard.ts";
export type { View } from "./state/view.ts";
export { changeBytesOf, WatchBudget } from "./watches/budget.ts";
export { WatchQueue } from "./watches/queue.ts";
export { TimeSlicer } from "./tree/work.ts";
