export type { LinkFigures, ReplicaCounters, ReplicaFigures } from "./api/figures.ts";
export type { MemberPlan, PlannedStep, PlanWarning } from "./api/member-plan.ts";
export type { Mended, Missing } from "./api/repair.ts";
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
} from "./api/ports.ts";
export type { Companion, CompanionHost } from "./api/companion.ts";
export type { UsedCertificate } from "./api/certificate.ts";
export type {
  DigestStatus,
  DiskLack,
  LeadershipEnd,
  MemoryUse,
  ReplicaStatus,
  SnapshotReceiving,
  SnapshotSending,
} from "./api/status.ts";
export type {
  DurableBatch,
  DurableSnapshots,
  DurableStateMachine,
  MemorySnapshots,
  PinnedState,
  StateMachine,
} from "./api/state-machine.ts";
export type {
  AbortSignalLike,
  Answered,
  Applied,
  CallOptions,
  ChangeOptions,
  ReadOptions,
  Replica,
  ReplicaLeadership,
  ReplicaMembers,
  SnapshotTaken,
} from "./api/replica.ts";
export type {
  AppliedBatch,
  CommittedBatch,
  PersistedBatch,
  ProposalStages,
  ReplicaObserver,
} from "./api/replica-observer.ts";
export type {
  ElectionReport,
  GroupOrigin,
  MemberChangeReport,
  PeerApart,
  MemberChangeWait,
  Observations,
  PeerContact,
  ProposalLoad,
  Strain,
  VoteRefusal,
} from "./api/observations.ts";
export { explain } from "./explain/explain.ts";
export { explainIndex } from "./explain/entry.ts";
export {
  explainGroup,
  type GroupFinding,
  type GroupReport,
  type GroupStatus,
} from "./explain/group.ts";
export {
  type Finding,
  type FindingCode,
  findingCodes,
  findingKey,
  type Severity,
} from "./api/finding.ts";
export type {
  GroupUpdate,
  LoadSample,
  MemberSilence,
  MemberUpdate,
  ReportedEvent,
} from "./api/group-update.ts";
export type { FormingEvent, FormingStatus, InstanceView } from "./api/forming.ts";
export type { FormingOptions } from "./options/forming.ts";
export type { ReplicaEvent } from "./api/replica-event.ts";
export type { MemoryOptions } from "./options/memory.ts";
export type { MemberOrNew, MemberWish, NewMember } from "./api/member-wish.ts";
export type { MembersView, MemberView } from "./api/members-view.ts";
export type { ReplicaOptions } from "./options/replica.ts";
export type { DigestOptions } from "./options/digests.ts";
export type { SnapshotOptions } from "./options/snapshots.ts";
export { openReplica } from "./loop/open-replica.ts";
export { exactlyOnce } from "./sessions/exactly-once.ts";
export {
  openSession,
  type AppliedOnce,
  type Session,
  type SessionOptions,
} from "./sessions/session.ts";
export type { Proposer } from "./sessions/submission.ts";
export {
  decodeSessionCommand,
  encodeSessionCommand,
  type CommandOfSession,
  type CommandOnce,
  type DecodedSessionCommand,
  type SessionCommand,
} from "./sessions/command.ts";
export { decodeSessionResult, encodeSessionResult, type SessionResult } from "./sessions/result.ts";
export { readSessions, type ReadSessions } from "./sessions/snapshot.ts";
export {
  SessionTable,
  type SessionAdmission,
  type KeptResult,
  type SessionName,
  type SessionsView,
  type SessionView,
} from "./sessions/table.ts";
