// `@quorate/runtime` within this repository: what users get, and what only our own packages may use.
export * from "./index.ts";

export type { InnerCompanion, InnerHost } from "./inner/companion.ts";
export { InstanceLife, rejoiningReason, rejoiningRefusal } from "./inner/life.ts";
export {
  backUpTo,
  setInner,
  innerOf,
  type InnerReplica,
  type LocalCopy,
  type Observe,
  onClockOf,
  retryingTimeoutMsOf,
  type Simulated,
} from "./inner/replica.ts";
export { version } from "./inner/version.ts";
export type { BufferPort } from "./api/buffers.ts";
export {
  fileCheckMs,
  type FileTrouble,
  machineFolderName,
  machineFolders,
} from "./api/file-watch.ts";
export { deservesNotice, ranked } from "./api/finding.ts";
export { type IdlePoint, isSamePoint, type Liveness } from "./api/liveness.ts";
export { idOf, wishKinds } from "./api/member-wish.ts";
export {
  errorOfPeer,
  namesBlockedPeer,
  namesWrongRecipient,
  nodeWithOtherLog,
  noMemory,
  subcodeOfPeer,
} from "./api/peer-texts.ts";
export { isPromiseLike } from "./api/state-machine.ts";
export { shortListOf, statusShape } from "./api/status-shape.ts";
export type { FormatStatus } from "./api/status.ts";
export { type Subcode, subcodeOf, withSubcode } from "./api/subcode.ts";
export { replyTo } from "./calls/call.ts";
export { methods } from "./calls/calls.ts";
export { encodeAnswer } from "./calls/peer-requests.ts";
export { RequestTable } from "./calls/request-table.ts";
export { noCompanion } from "./calls/companion-link.ts";
export { optionFor, withOptionNames } from "./api/option-names.ts";
export { reworded } from "./api/reworded.ts";
export { noQuery } from "./disk/backups.ts";
export { instancesOf, type NextLoss, nextLoss, type InstanceWithRole } from "./explain/loss.ts";
export { blockedPeerHint } from "./network/contacts.ts";
export { spareVoters } from "./base/majority.ts";
export { isOneGroup } from "./explain/group.ts";
export { aboutHosts, findingAboutHosts, hostIdMax, hostOf } from "./explain/hosted.ts";
export { repairWarning } from "./explain/repair.ts";
export { sectionOfFinding } from "./explain/sections.ts";
export { slowMemberMemoryMs } from "./explain/slowness.ts";
export { arbiterInWords, continueCommand } from "./explain/arbiter.ts";
export { backupInWords } from "./explain/backup.ts";
export { named, nodes, overdueMs, shortOrigin, span } from "./explain/words.ts";
export { conditionOf, type GroupCondition } from "./overview/condition.ts";
export type { FormingGroup, ShownInstance } from "./overview/forming.ts";
export { type Health, healthOf, nameOf, nounOf, type Viewpoint } from "./overview/health.ts";
export { formingStatuses, isUp, presentStatuses } from "./overview/members.ts";
export { type Cost, nextCost } from "./overview/next-cost.ts";
export { decodeFlight, encodeFlight } from "./flight/file.ts";
export { RecordedNode } from "./flight/recorded-node.ts";
export { decodeApplyReport, encodeApplyReport } from "./calls/peer-reports.ts";
export { decodeHealthQuestion, decodeHealthReport, encodeHealth } from "./health/messages.ts";
export { DigestBudget } from "./digests/schedule.ts";
export {
  type BackgroundDigest,
  inBackground,
  runsInBackground,
} from "./state/background-digest.ts";
export { ProcessHealth } from "./health/process.ts";
export { ElectionQueue } from "./leadership/election-queue.ts";
export { decodeNode, encodeNode } from "./leadership/calls.ts";
export { createLog, openInnerReplica } from "./loop/open-replica.ts";
export { MembersCalls } from "./members/calls.ts";
export {
  decodeChanged,
  decodeChangeMembers,
  encodeChanged,
  encodeChangeMembers,
} from "./members/codec.ts";
export {
  emptyMemberTable,
  foldMembership,
  type Membership,
  newMemberTable,
  restoredMembership,
} from "./members/table.ts";
export { newIncarnation } from "./network/incarnation.ts";
export {
  confirmMs,
  LinkProbe,
  type LinkHealth,
  pieceBytesMax,
  probeBytesMin,
} from "./network/link-probe.ts";
export { frameBytesMaxDefault, requiredFrameBytes } from "./options/frames.ts";
export { Names } from "./network/names.ts";
export { readableOrigin, tellApart } from "./network/origin.ts";
export { guestCountDefault, PeerBook, type Admission } from "./network/peer-book.ts";
export { WrappedNetwork } from "./network/wrapped.ts";
export {
  eventTextLengthMax,
  reportedEventOf,
  type ToldEvent,
  withHandover,
} from "./observe/event-words.ts";
export { Events, isPassive, passive } from "./base/events.ts";
export { loadObserver, LoadRing, sampleCountMax } from "./observe/load.ts";
export { Recent } from "./observe/recent.ts";
export { lastEventsOfLeader } from "./observe/role-monitor.ts";
export { checkWanted, isSignal, listen, whenAborted } from "./options/abort-signal.ts";
export { bytesOf } from "./options/bytes.ts";
export { checkCommandBytes } from "./options/command-size.ts";
export {
  checkCallOptions,
  checkIfIndex,
  checkTerm,
  defaultCallTimeoutMs,
  invalid,
  notLeaderOf,
  onRepeat,
  type ProposalOptions,
} from "./options/call.ts";
export { refuse, within } from "./options/check.ts";
export type { CompleteMemoryOptions } from "./options/memory.ts";
export { readDemandOf } from "./options/read.ts";
export {
  validateReplicaOptions,
  validateWithoutNetwork,
  commandBytesDefault,
} from "./options/replica.ts";
export { type ArgumentSchema, issuesText } from "./options/schema.ts";
export {
  checkGiven,
  checkStateMachine,
  type GivenMachine,
  isMaker,
  isSingle,
  machineFrom,
  makersKeepingNoCommands,
  type NewStateMachine,
  type StateMachineMaker,
} from "./options/state-machine.ts";
export { applyAsPromised } from "./state/lent-commands.ts";
export { Envelope, hasSessionHead, stampOf } from "./sessions/command.ts";
export { decodeSessionRecord, encodeSessionRecord } from "./sessions/records.ts";
export { SequenceWindow } from "./sessions/sequence-window.ts";
export { idempotencyKeyOf, onceTtlMs, outcomeOfNamed, proposeWithKey } from "./sessions/once.ts";
export { ReplicaSession } from "./sessions/session.ts";
export { submit, demandTerm, throwNotApplied } from "./sessions/submission.ts";
export { encodeSessions } from "./sessions/snapshot.ts";
export {
  decodeEntriesResponse,
  decodeEntriesRequest,
  encodeEntriesResponse,
  encodeEntriesRequest,
} from "./start/serve-entries.ts";
export {
  type MachineFolder,
  type MachinePlace,
  type MadeMachine,
  makeMachine,
} from "./start/made-machine.ts";
export { type LogContent, writeLog } from "./start/write-log.ts";
export { CallQueue } from "./queues/call-queue.ts";
export { OverloadReporter } from "./queues/overload-reporter.ts";
export { leftShareMin } from "./queues/command-queue.ts";
export { TicketQueue } from "./queues/ticket-queue.ts";
export type { SharedPath } from "./queues/in-flight.ts";
export { overloadError, Refusals } from "./time/refusals.ts";
export { type AlertOptions, type AlertRule, Alerts, whenChanged } from "./time/alerts.ts";
export { countedCacheBytes } from "./admission/memory-guard.ts";
export { allEnded } from "./time/all-ended.ts";
export type { TermOption } from "./api/replica.ts";
export { LeaderWork } from "./leadership/leader-work.ts";
export { ForwardingReplica } from "./loop/forwarding-replica.ts";
export { withoutLeadership } from "./loop/status.ts";
export { isForWitness } from "./loop/open-replica.ts";
export { isOfWitness } from "./network/incarnation.ts";
export type { WitnessOptions } from "./witness/options.ts";
export { leadershipWaits } from "./health/waits.ts";
export { type Backoff, backoffMs } from "./time/backoff.ts";
export { type Context, currentContext, inCurrentContext } from "./time/context.ts";
export { Deadlines } from "./time/deadlines.ts";
export { guarded } from "./time/guarded.ts";
export { isLarge, isOneOfMany, usualSilenceMs } from "./time/idle.ts";
export { Roster } from "./time/roster.ts";
export { retrying, type Routine, routinely, type SkippableTimer } from "./time/routine.ts";
export { type RetryPolicy, Scope } from "./time/scope.ts";
export { StopSignal } from "./time/stop-signal.ts";
export { Ticker } from "./time/ticker.ts";
export { WaitQueue } from "./time/wait-queue.ts";
export { decodeAbilities, encodeAbilities } from "./versions/codec.ts";
export {
  type CommandRegistry,
  type CommandReport,
  type CommandReports,
  type PendingStep,
  registryOf,
  withRegistry,
} from "./versions/registry.ts";
export { voterRefusal } from "./versions/words.ts";
export type { BackgroundTask, TaskName } from "./time/background-task.ts";
export { OverwritingBuffers } from "./testing/overwriting-buffers.ts";
export { bottlenecks } from "./api/observations.ts";
export { Overtaking } from "./network/overtaking.ts";
export { PieceReader } from "./network/piece-reader.ts";
export { type OutgoingFrame, PieceQueue } from "./network/piece-queue.ts";
export { SendWindow } from "./network/window.ts";
export {
  decodeQuestion,
  decodeOfferedBytes,
  encodeQuestion,
  encodeOfferedBytes,
} from "./witness/messages.ts";
export { type FlightGlance, FlightReplay, type FlightStep } from "./flight/replay.ts";
export { onceKeyBytesMax } from "./sessions/limits.ts";
export { pipeBackup } from "./disk/piped-backup.ts";
export { Pipe } from "./time/pipe.ts";
export { newSnapshotId } from "./snapshots/source.ts";
export { randomUint52 } from "./base/random.ts";
