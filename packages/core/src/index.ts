export { none, type LogIndex, type NodeId, type ReadId, type Term, type Ticks } from "./ids.ts";
export { AssertionError } from "./assert.ts";
export {
  isErrorCode,
  RaftError,
  type ErrorCode,
  type Outcome,
  type RaftErrorOptions,
} from "./errors.ts";
export { newEntry, origin, type Entry, type EntryId, type EntryKind } from "./entry.ts";
export {
  confStateOf,
  emptyConfState,
  isJoint,
  isMember,
  membersOf,
  votersOf,
  type ConfState,
} from "./conf-state.ts";
export {
  applyConfChange,
  leaveJoint,
  newConfChange,
  type ConfChange,
  type MemberChange,
  type Transition,
} from "./conf-change.ts";
export {
  decodeConfChange,
  decodeConfState,
  encodeConfChange,
  encodeConfState,
  type DecodedConfChange,
} from "./conf-codec.ts";
export { joiningSnapshot, snapshotAtStart, type Snapshot } from "./snapshot.ts";
export { initialHardState, mustSync, type HardState } from "./hard-state.ts";
export { emptyStorage, foundingStorage, type Storage } from "./storage.ts";
export type { RaftOptions } from "./options.ts";
export { RaftNode } from "./raft-node.ts";
export {
  describeConfState,
  describeEntry,
  describeMessage,
  describeReady,
  describeStatus,
} from "./describe.ts";
export type { FingerprintOptions } from "./fingerprint.ts";
export type { NodeImage } from "./image.ts";
export type { LogImage } from "./log.ts";
export type { OutboxImage } from "./outbox.ts";
export type { HandoverImage } from "./ready-tracker.ts";
export type { CompleteOptions } from "./complete-options.ts";
export type { Inflights } from "./inflights.ts";
export type { Progress } from "./progress.ts";
export type { Leader, Peer, Role, StepDownReason } from "./state.ts";
export { SeededRandom } from "./random.ts";
export type { Majority, Voters } from "./quorum.ts";
export type {
  AppendEntries,
  AppendEntriesRejection,
  AppendEntriesResponse,
  Heartbeat,
  HeartbeatResponse,
  InstallSnapshot,
  Message,
  MessageKind,
  PreVote,
  PreVoteResponse,
  Propose,
  ReadIndex,
  ReadIndexResponse,
  RequestVote,
  RequestVoteResponse,
  TimeoutNow,
  TransferLeader,
} from "./message.ts";
export type { ReadState, Ready } from "./ready.ts";
export type { PeerStatus, RoleKind, Status } from "./status.ts";
