// `@quorate/runtime` within this repository: what users get, and what only our own packages may use.
export * from "./index.ts";

export type { LibraryCompanion, LibraryHost } from "./api/companion.ts";
export { type IdlePoint, isSamePoint, type Liveness } from "./api/liveness.ts";
export { openHostedReplica } from "./loop/open-replica.ts";
export { ranked } from "./api/finding.ts";
export { idOf } from "./api/member-wish.ts";
export { isPromiseLike } from "./api/state-machine.ts";
export { encodeReply, methods } from "./calls/calls.ts";
export { noMemory } from "./calls/memory-guard.ts";
export { instancesOf, type NextLoss, nextLoss, type SeatedInstance } from "./explain/loss.ts";
export { repairWarning } from "./explain/repair.ts";
export { decodeFlight, encodeFlight } from "./flight/file.ts";
export { RecordedNode } from "./flight/recorded-node.ts";
export { overdueMs } from "./explain/words.ts";
export { Folder as InstanceFolder, stateName as instanceFileName } from "./forming/folder.ts";
export { Instance } from "./forming/instance.ts";
export { warningOf as formingWarningOf } from "./forming/notices.ts";
export {
  decodeAnswer,
  decodeFolderState,
  decodeQuestion,
  decodeReceipt,
  decodeReport,
  encodeMessage as encodeInstanceMessage,
  messageBytesMax as instanceMessageBytesMax,
} from "./forming/messages.ts";
export type { InstanceOptions } from "./forming/options.ts";
export type { Endpoint, FolderPool } from "./forming/ports.ts";
export { instanceCountMax, times as formingTimes } from "./forming/rules/limits.ts";
export { Sleeper } from "./forming/sleeper.ts";
export { StopSignal } from "./forming/stop-signal.ts";
export { createLog } from "./loop/open-replica.ts";
export { decodeNode, encodeNode } from "./leadership/calls.ts";
export {
  decodeChanged,
  decodeChangeMembers,
  encodeChanged,
  encodeChangeMembers,
} from "./members/codec.ts";
export { MembersCalls } from "./members/calls.ts";
export { foldMembership, restoredMembership, type Membership } from "./members/table.ts";
export { newIncarnation } from "./network/incarnation.ts";
export { Names } from "./network/names.ts";
export { readableOrigin, tellApart } from "./network/origin.ts";
export {
  confirmMs,
  LinkProbe,
  type LinkHealth,
  pieceBytesMax,
  probeBytesMin,
} from "./network/link-probe.ts";
export { guestCountDefault, PeerBook, type Admission } from "./network/peer-book.ts";
export { eventTextLengthMax, reportedEventOf } from "./observe/event-words.ts";
export { loadObserver, LoadRing, sampleCountMax } from "./observe/load.ts";
export { Recent } from "./observe/recent.ts";
export { Events } from "./observe/events.ts";
export { checkWanted, isSignal, listen, whenAborted } from "./options/abort-signal.ts";
export { bytesOf, checkCallOptions, type ProposalOptions } from "./options/call.ts";
export type { CompleteMemoryOptions } from "./options/memory.ts";
export { readDemandOf } from "./options/read.ts";
export {
  validateReplicaOptions,
  validateWithoutNetwork,
  type CompleteReplicaOptions,
} from "./options/replica.ts";
export { type ArgumentSchema, issuesText } from "./options/schema.ts";
export type { CompleteSnapshotOptions } from "./options/snapshots.ts";
export { Attempts } from "./sessions/attempts.ts";
export { lifeOf, withLife } from "./sessions/life.ts";
export { openOwnSession } from "./sessions/session.ts";
export { SequenceWindow } from "./sessions/sequence-window.ts";
export { encodeSessions } from "./sessions/snapshot.ts";
export {
  decodeEntriesResponse,
  decodeEntriesRequest,
  encodeEntriesResponse,
  encodeEntriesRequest,
} from "./start/serve-entries.ts";
export { type LogContent, writeLog } from "./start/write-log.ts";
export { CallDeadline } from "./time/call-deadline.ts";
export { type DeadlineKey, Deadlines } from "./time/deadlines.ts";
export { Ticker } from "./time/ticker.ts";
export { WrappedNetwork } from "./network/wrapped.ts";
export { retrying, type Routine, routinely, type SkippableTimer } from "./time/routine.ts";
export type { FormatStatus } from "./api/status.ts";
export { voterRefusal } from "./versions/words.ts";
export { decodeAbilities, encodeAbilities } from "./versions/codec.ts";
export {
  type CommandRegistry,
  type CommandReport,
  type CommandReports,
  registryOf,
  withRegistry,
} from "./versions/registry.ts";
