export { startReplica, type AnyStartOptions, type StartOptions } from "./replica/start.ts";
export { openSession, type SessionOptions } from "./replica/open-session.ts";
export { recoverReplica, type Recovered } from "./recovery/recover-replica.ts";
export {
  planRecovery,
  type RecoverOptions,
  type RecoveryPlan,
  type Survivor,
  type SurvivorElsewhere,
} from "./recovery/plan.ts";
export type { LogTrail } from "./recovery/log-trail.ts";
export {
  inspectDataDir,
  type InspectedDataDir,
  type LoggedMembers,
  verifyDataDir,
} from "./recovery/inspect-data-dir.ts";
export type { LineageStep } from "./recovery/lineage.ts";
export { seedDataDir, type SeedOptions } from "./recovery/seed-data-dir.ts";
export {
  restoreSnapshot,
  type Restored,
  type RestoreOptions,
} from "./recovery/restore-snapshot.ts";
export {
  openSnapshotArchive,
  type ArchivedMember,
  type SnapshotArchive,
  type SnapshotInfo,
} from "./recovery/snapshot-archive.ts";
export { writeFlightRecord, type FlightRecordResult } from "./disk/flight-files.ts";
export { formatAddress, isPeerAddress, parseAddress, type Address } from "./addresses/address.ts";
export {
  findHolder,
  lockDirectory,
  type DirectoryHolder,
  type DirectoryLock,
} from "./disk/directory-lock.ts";
export type { RefusedConnection } from "./network/handshake.ts";
export { NodeClock } from "./system/clock.ts";
export { NodeDisk, openNodeDisk } from "./disk/disk.ts";
export { NodeRandom } from "./system/random.ts";
export { heapBytesMax } from "./system/process-memory.ts";
export { peerName } from "./tls/peer-certificate.ts";
export type { PeerTlsOptions } from "./tls/peers.ts";
export { withTracing, type Span, type Tracer } from "./tracing/tracing.ts";
export {
  registeredTracer,
  type RegisteredTracer,
  type TraceHeaders,
} from "./tracing/registered-tracer.ts";
export { awaitInvitation, type Invitation, type InvitationOptions } from "./network/invitation.ts";
export { TcpNetwork } from "./network/tcp.ts";
export type { TcpLimits, TcpNetworkOptions } from "./network/options.ts";
export {
  TlsCredentials,
  type PemSource,
  type TlsChange,
  type TlsCredentialsOptions,
  type TlsSource,
} from "./tls/credentials.ts";
export { reloadFiles, WatchedFiles, type WatchedFilesOptions } from "./system/watched-files.ts";
export {
  describeEntry,
  membersOf,
  none,
  RaftError,
  type ConfChange,
  type ConfState,
  type Entry,
  type ErrorCode,
  type LogIndex,
  type NodeId,
  type Outcome,
  type PeerStatus,
  type RaftErrorOptions,
  type RaftOptions,
  type RoleKind,
  type Status,
  type Term,
} from "@quorate/core";
export {
  FlightReplay,
  decodeSessionCommand,
  decodeSessionResult,
  encodeSessionCommand,
  encodeSessionResult,
  exactlyOnce,
  onceKeyBytesMax,
  openReplica,
  readSessions,
  SequenceWindow,
  SessionTable,
  explain,
  explainGroup,
  explainIndex,
  findingCodes,
  findingKey,
  type Finding,
  type FindingCode,
  type GroupFinding,
  type GroupReport,
  type GroupStatus,
  type GroupUpdate,
  type LoadSample,
  type MemberSilence,
  type MemberUpdate,
  type ReportedEvent,
  type Severity,
  type ElectionReport,
  type GroupOrigin,
  type MemberChangeReport,
  type PeerApart,
  type MemberChangeWait,
  type Observations,
  type PeerContact,
  type ProposalLoad,
  type Strain,
  type VoteRefusal,
  type AbortSignalLike,
  type AppliedBatch,
  type Answered,
  type Applied,
  type AppliedOnce,
  type CallOptions,
  type ChangeOptions,
  type Clock,
  type Companion,
  type CompanionHost,
  type CommittedBatch,
  type DigestOptions,
  type DigestStatus,
  type CommandOfSession,
  type CommandOnce,
  type DecodedSessionCommand,
  type Disk,
  type DiskFile,
  type DurableSnapshots,
  type FlightGlance,
  type FlightStep,
  type FlightVerdict,
  type Introduction,
  type KeptResult,
  type LeadershipEnd,
  type LinkFigures,
  type MemberOrNew,
  type MemberPlan,
  type Mended,
  type Missing,
  type MembersView,
  type MemberView,
  type MemberWish,
  type MemoryOptions,
  type MemorySnapshots,
  type MemoryUse,
  type Network,
  type NewMember,
  type Peer,
  type PersistedBatch,
  type PinnedState,
  type PlannedStep,
  type PlanWarning,
  type ProposalStages,
  type Proposer,
  type Random,
  type ReadOptions,
  type ReadSessions,
  type Receiver,
  type Replica,
  type ReplicaCounters,
  type ReplicaEvent,
  type ReplicaFigures,
  type ReplicaLeadership,
  type ReplicaMembers,
  type ReplicaObserver,
  type ReplicaOptions,
  type ReplicaStatus,
  type Session,
  type SessionAdmission,
  type SessionCommand,
  type SessionName,
  type SessionResult,
  type SessionsView,
  type SessionView,
  type SnapshotOptions,
  type SnapshotTaken,
  type StateMachine,
  type Timer,
  type UsedCertificate,
} from "@quorate/runtime";
export type {
  Batch,
  FoundBatch,
  InspectedLog,
  InspectOptions,
  LogWatcher,
  SegmentFound,
  SegmentHeader,
  SnapshotFound,
  TornPlace,
} from "@quorate/wal";
export { type Crc32c, useCrc32c } from "@quorate/wire";
export { replicated } from "./replica/replicated.ts";
export type {
  Replicated,
  ReplicatedCalls,
  ReplicatedOptions,
  ReplicatedQuery,
  ReplicatedReplica,
  StateChange,
  StateFunctions,
  StateMachineMaker,
  StatePath,
} from "@quorate/store";
export { type MemberStore, openStore, type OpenStoreOptions } from "./store/open.ts";
export type {
  JoinOptions,
  LeadOptions,
  Lock,
  LockOptions,
  Participant,
  Participants,
  Presence,
  Tenure,
} from "@quorate/store";
export { Logins } from "./logins/logins.ts";
export { storeOver } from "./store/over.ts";
export type {
  Job,
  JobAttempt,
  JobOptions,
  JobRun,
  JobStatus,
  JobTrouble,
  JobWork,
} from "@quorate/store";
export {
  CompactedError,
  type HistoryLimits,
  type KeySelection,
  type Lease,
  type LeaseId,
  type LeaseOptions,
  type Listing,
  type RawStore,
  type Revision,
  type StepResult,
  type Store,
  type StoreChange,
  type StoreCondition,
  type StoreDeleteOptions,
  type StoreDeleted,
  type StoreEntry,
  type StoreGetOptions,
  type StoreKey,
  type StoreListOptions,
  type StorePut,
  type StorePutOptions,
  type StoreStatus,
  type StoreStep,
  type StoreTransaction,
  type StoreWatchOptions,
  type StoreWriteOptions,
  type TransactionResult,
  type UpToDate,
  type ValueCodec,
  type Watch,
} from "@quorate/store";
export type { ArgumentSchema } from "@quorate/runtime/internal";
