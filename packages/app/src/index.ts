// `quorate`: what an application imports. First what to call, then the types that these calls use.
//
// The other entries (scripts/bundle/subpaths.ts names their files):
//   quorate/client    `Client`: keys, members and status of a group, over HTTP
//   quorate/sqlite    `replicatedSqlite`: typed state in a database
//   quorate/connect   `connect`: the client of typed state, which also runs in a browser
//   quorate/server    `createHttpServer`, `NodeMetrics`: a member that serves HTTP
//   quorate/etcd      `createEtcdServer`, `importEtcd`: etcd's API over the store
//   quorate/testing   free ports; disk, network and clock in memory; test suites for your own
//   quorate/sim       `simulateApp`, `checkHistory`: your state machine under simulated faults
//   quorate/core      the protocol alone, which also runs in a browser
//   quorate/runtime   `openReplica`: a replica on another platform than Node.js
//   quorate/wal       `openWal`: the durable log
//   quorate/wire      messages and entries as bytes

// Run a job once in a cluster, with the store that the environment names.
export { schedule } from "./schedule.ts";
export { defaultStore, type DefaultStoreOptions } from "./default-store.ts";

// Keys, watches, leases, locks and leaders: as a member of the group, or as its client.
export { openStore } from "./open-store.ts";
export { connectStore } from "@quorate/client";

// Stores for express-rate-limit, @fastify/rate-limit and @nestjs/throttler.
export { expressLimitStore } from "./limiters/express.ts";
export { fastifyLimitStore } from "./limiters/fastify.ts";
export { nestLimitStore } from "./limiters/nest.ts";

// Take back a call that `store.rateLimit` has allowed.
export { refundRateLimit } from "./limiters/refund.ts";

// Values that JSON cannot hold: `store.as(structured)`.
export { structured } from "@quorate/node";

// Replicate your own state: as plain functions, or as a state machine over bytes.
export { replicated } from "./typed/replicated.ts";
export { startReplica } from "./replica/start.ts";

// Raft without I/O, for your own storage and transport.
export { RaftNode } from "./raft-node.ts";
export { emptyStorage, newConfChange, decodeConfChange, isJoint } from "@quorate/core";

// Many groups in one process, and shards over many hosts.
export { startHost } from "./host/start.ts";
export { backUpGroup, recoverGroups, restoreGroup } from "@quorate/node";

// What calls reject with.
export { RaftError } from "@quorate/core";
export { CompactedError } from "@quorate/store";

// Apply each command once, however often it is retried.
export {
  exactlyOnce,
  SessionTable,
  readSessions,
  encodeSessionCommand,
  decodeSessionCommand,
  encodeSessionResult,
  decodeSessionResult,
} from "@quorate/runtime";
export { openSession, proposeOnce, whileLeader } from "@quorate/node";

// Ask what is wrong with a node, a group or an entry. `none` is the id of no node.
export { explain, explainGroup, explainIndex, findingCodes, findingKey } from "@quorate/runtime";
export { none } from "@quorate/core";

// Add the metrics of a store or a replica to those of an application, in Prometheus's client or OpenTelemetry.
export { metricsOf, type StoreMetrics } from "./metrics.ts";
export type { MetricsOptions } from "@quorate/server/internal";

// Trace the calls of a replica with OpenTelemetry. A store has the option `tracer`.
export { withTracing, registeredTracer } from "@quorate/node";

// Check, back up, restore and recover a data directory.
export {
  inspectDataDir,
  verifyDataDir,
  openSnapshotArchive,
  backUpReplica,
  restoreSnapshot,
  seedDataDir,
  planRecovery,
  recoverReplica,
} from "@quorate/node";

// Reload certificates and tokens; replace the checksum.
export { reloadFiles } from "@quorate/node";
export { useCrc32c } from "@quorate/wire";

// Assemble a replica yourself, to replace its disk, network, clock or randomness.
export { openReplica } from "@quorate/runtime";
export { openNodeDisk, NodeDisk, TcpNetwork, NodeClock, NodeRandom } from "@quorate/node";
export { lockDirectory, type DirectoryLock } from "@quorate/node";

// Types from here on.

// Jobs.
export type {
  Job,
  JobAttempt,
  JobOptions,
  JobRun,
  JobStatus,
  JobTrouble,
  JobWork,
} from "@quorate/coordinate";

// The store, and how to open it.
export type { QuorateStore, Store, ValueCodec } from "@quorate/coordinate";
export type { InstanceStoreOptions, MemberStore, OpenStoreOptions } from "./open-store.ts";
export type { ConnectStoreOptions } from "@quorate/client";
export type { HistoryLimits, RawStore, StoreStatus } from "@quorate/store";

// Groups that form themselves.
export type { BackupTarget } from "@quorate/forming";
export type { DiscoverOptions, InstanceStartOptions } from "@quorate/node";
export type { FormingEvent, FormingStatus } from "@quorate/runtime";

// Keys, transactions, watches and leases.
export type {
  KeyName,
  KeySelection,
  Lease,
  LeaseOptions,
  Listing,
  Mirror,
  RateLimit,
  StepResult,
  StoreChange,
  StoreCondition,
  StoreDeleted,
  StoreDeleteOptions,
  StoreEntry,
  StoreGetOptions,
  StoreKey,
  StoreListOptions,
  StorePut,
  StorePutOptions,
  StoreStep,
  StoreTransaction,
  StoreWatchOptions,
  StoreWriteOptions,
  TransactionResult,
  UpToDate,
  Watch,
} from "@quorate/coordinate";
export type { LeaseId, Revision } from "@quorate/store";

// Locks, leaders and presence.
export type {
  JoinOptions,
  LeadOptions,
  Lock,
  LockOptions,
  LockStatus,
  Participant,
  Participants,
  Presence,
  StatusPage,
  Tenure,
} from "@quorate/coordinate";

// Typed state.
export type { Replicated } from "./typed/replicated.ts";
export type { Handler, HandlerCall, HandlerOptions, HandlerSource } from "@quorate/server/internal";
export type {
  ReplicatedCalls,
  ReplicatedOptions,
  ReplicatedQuery,
  ReplicatedReplica,
  ReplicatedWatches,
  StateChange,
  StateFunctions,
  StateMachineMaker,
  StatePath,
} from "@quorate/typed";
export type { ArgumentSchema } from "@quorate/runtime";

// State machines.
export type {
  StateMachine,
  DurableBatch,
  DurableSnapshots,
  DurableStateMachine,
  MemorySnapshots,
  NewStateMachine,
  PinnedState,
} from "@quorate/runtime";
export type { Entry, LogIndex, NodeId, Term } from "@quorate/core";

// Starting a replica.
export type { StartOptions, AnyStartOptions } from "@quorate/node";
export type {
  ReplicaOptions,
  DigestOptions,
  MemoryOptions,
  SnapshotOptions,
  Companion,
  CompanionHost,
} from "@quorate/runtime";
export type { RaftOptions } from "@quorate/core";

// Driving a `RaftNode`.
export type { HardState, Message, ReadState, Ready, Snapshot, Storage } from "@quorate/core";

// Hosts of many groups.
export type {
  HostOptions,
  RecoveredGroup,
  RecoverGroupsOptions,
  RestoreGroupOptions,
} from "@quorate/node";
export type {
  GroupOptions,
  Host,
  HostStatus,
  Shards,
  ShardsOptions,
  StartedCopy,
} from "@quorate/host";

// Calling a replica.
export type {
  Replica,
  ReplicaLeadership,
  AbortSignalLike,
  Answered,
  Applied,
  CallOptions,
  ReadOptions,
  SnapshotTaken,
} from "@quorate/runtime";
export type { ErrorCode, Outcome, RaftErrorOptions } from "@quorate/core";

// Changing the members.
export type {
  ReplicaMembers,
  ChangeOptions,
  MemberOrNew,
  MemberPlan,
  MembersView,
  MemberView,
  MemberWish,
  NewMember,
  PlannedStep,
  PlanWarning,
} from "@quorate/runtime";
export type { ConfChange, ConfState } from "@quorate/core";

// Sessions.
export type {
  Session,
  AppliedOnce,
  CommandOfSession,
  CommandOnce,
  DecodedSessionCommand,
  KeptResult,
  Proposer,
  ReadSessions,
  SessionAdmission,
  SessionCommand,
  SessionName,
  SessionResult,
  SessionsView,
  SessionView,
} from "@quorate/runtime";
export type { SessionOptions } from "@quorate/node";

// The status of a replica.
export type {
  ReplicaStatus,
  DigestStatus,
  ElectionReport,
  GroupOrigin,
  LinkFigures,
  MemberChangeReport,
  MemberChangeWait,
  MemoryUse,
  Observations,
  PeerApart,
  PeerContact,
  ProposalLoad,
  ReplicaCounters,
  ReplicaFigures,
  Strain,
  UsedCertificate,
  VoteRefusal,
} from "@quorate/runtime";
export type { Status, PeerStatus, RoleKind } from "@quorate/core";

// Findings, and the status of a group.
export type {
  Finding,
  FindingCode,
  Severity,
  GroupFinding,
  GroupReport,
  GroupStatus,
  GroupUpdate,
  LoadSample,
  MemberSilence,
  MemberUpdate,
  ReportedEvent,
} from "@quorate/runtime";

// Events, observers and traces.
export type {
  ReplicaEvent,
  LeadershipEnd,
  Mended,
  Missing,
  ReplicaObserver,
  AppliedBatch,
  CommittedBatch,
  PersistedBatch,
  ProposalStages,
} from "@quorate/runtime";
export type {
  FlightRecordResult,
  RefusedConnection,
  RegisteredTracer,
  Span,
  TraceHeaders,
  Tracer,
} from "@quorate/node";

// Backups and recovery.
export type {
  ArchivedMember,
  DirectoryHolder,
  InspectedDataDir,
  LineageStep,
  LoggedMembers,
  LogTrail,
  Recovered,
  RecoverOptions,
  RecoveryPlan,
  Restored,
  RestoreOptions,
  SeedOptions,
  SnapshotArchive,
  SnapshotInfo,
  Survivor,
  SurvivorElsewhere,
} from "@quorate/node";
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

// Disk, network, TLS, clock and randomness.
export type {
  Clock,
  Disk,
  DiskFile,
  Introduction,
  Network,
  Peer,
  Random,
  Receiver,
  Timer,
} from "@quorate/runtime";
export type {
  PeerTlsOptions,
  PemSource,
  TcpLimits,
  TcpNetworkOptions,
  TlsChange,
  TlsSource,
} from "@quorate/node";
export type { Crc32c } from "@quorate/wire";
