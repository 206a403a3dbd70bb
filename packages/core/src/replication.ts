import { assert } from "./assert.ts";
import { type EntryId, entryOverheadBytes, idOf, newEntry, totalEntryBytes } from "./entry.ts";
import { RaftError } from "./errors.ts";
import { type LogIndex, type NodeId, none } from "./ids.ts";
import type {
  AppendEntries,
  AppendEntriesRejection,
  AppendEntriesResponse,
  Heartbeat,
  InstallSnapshot,
} from "./message.ts";
import {
  acked,
  alive,
  disconnected,
  inflightEntryCountMax,
  isAppendDue,
  rejected,
  sent,
  snapshotSent,
} from "./progress.ts";
import { committedIndex } from "./quorum.ts";
import { type Leader, leaderOf, type Peer, type RaftState } from "./state.ts";

/**
 * Appends all commands to the leader's log and returns the index of the last, or appends none and
 * throws `not_leader`, `transferring`, `too_large` or `busy`.
 */
export function appendCommands(state: RaftState, commands: readonly Uint8Array[]): LogIndex {
  const { role, log, options } = state;
  if (role.kind !== "leader") {
    const leader = leaderOf(state);
    throw new RaftError("not_leader", `node ${state.id} is not the leader of term ${state.term}`, {
      leader,
    });
  }
  checkStays(state, role);
  let bytes = 0;
  for (const data of commands) {
    if (data.length > options.commandBytesMax) {
      const most = options.commandBytesMax;
      throw new RaftError("too_large", `a command of ${data.length} bytes exceeds ${most}`);
    }
    bytes += data.length + entryOverheadBytes;
  }
  if (role.uncommittedBytes > 0 && role.uncommittedBytes + bytes > options.uncommittedBytesMax) {
    throw new RaftError(
      "busy",
      `${role.uncommittedBytes} bytes of entries are waiting to be committed`,
    );
  }
  for (const data of commands) {
    log.append(newEntry({ term: state.term, index: log.lastIndex + 1 }, "command", data));
  }
  role.uncommittedBytes += bytes;
  return log.lastIndex;
}

/** Throws `transferring` if the leader is on its way out: its log must stop growing (thesis §3.10). */
function checkStays({ id, term }: RaftState, { transfer, retirement }: Leader): void {
  if (transfer !== undefined) {
    const leader = transfer.to;
    throw new RaftError("transferring", `node ${id} is handing leadership over in term ${term}`, {
      leader,
    });
  }
  if (retirement !== undefined) {
    throw new RaftError(
      "transferring",
      `node ${id} is no longer a voter and is about to step down`,
    );
  }
}

/** What brings a follower up to date: entries, or a snapshot in place of those that are gone. */
export type Replication = AppendEntries | InstallSnapshot;

/**
 * What should be sent to each follower now. It follows from their progress alone, so nothing is
 * lost if it is never sent, and everything proposed in one iteration of the event loop goes out in one message.
 */
export function dueAppends(state: RaftState): Replication[] {
  if (state.role.kind !== "leader") return [];
  const due: Replication[] = [];
  for (const [to, peer] of state.role.peers) addDueAppends(due, state, to, peer);
  return due;
}

/** Whether `dueAppends` would return anything. */
export function hasDueAppends(state: RaftState): boolean {
  if (state.role.kind !== "leader") return false;
  for (const peer of state.role.peers.values()) {
    if (isDue(state, peer)) return true;
  }
  return false;
}

/** Whether `peer` is to be sent an append, or a snapshot that it may accept. */
function isDue({ log }: RaftState, { progress, isOlderSnapshotSent }: Peer): boolean {
  if (isOlderSnapshotSent && progress.nextIndex <= log.base.index) return false;
  return isAppendDue(progress, log.lastIndex);
}

function addDueAppends(due: Replication[], state: RaftState, to: NodeId, peer: Peer): void {
  const { progress } = peer;
  const { log, options } = state;
  if (!isDue(state, peer)) return;
  if (progress.nextIndex <= log.base.index) {
    due.push(newInstall(state, to));
    return;
  }
  if (progress.kind === "snapshot") return;
  if (progress.kind === "probe") {
    due.push(newAppend(state, to, progress.nextIndex, options.messageBytesMax));
    return;
  }
  const { inflights } = progress;
  let next = progress.nextIndex;
  let count = inflights.count;
  let bytes = inflights.bytes;
  const last = Math.min(log.lastIndex, progress.matchIndex + inflightEntryCountMax);
  while (next <= last && count < inflights.limits.countMax && bytes < inflights.limits.bytesMax) {
    const append = newAppend(state, to, next, options.messageBytesMax);
    due.push(append);
    next += append.entries.length;
    if (next > last) break;
    count += 1;
    bytes += totalEntryBytes(append.entries);
  }
  // Only a nudge is due: the window is full or everything is sent, and a message may have been lost.
  if (next === progress.nextIndex) due.push(newAppend(state, to, next, 0));
}

/** An append with the entries from `next` on, up to `bytesMax` bytes; without any if that is 0. */
function newAppend(state: RaftState, to: NodeId, next: LogIndex, bytesMax: number): AppendEntries {
  const { id, term, log, commitIndex } = state;
  const prevTerm = log.termAt(next - 1);
  assert(prevTerm !== undefined, "the leader's log reaches back to what a follower needs");
  const prev: EntryId = { term: prevTerm, index: next - 1 };
  const some = bytesMax > 0 && next <= log.lastIndex;
  const entries = some ? log.slice(next, log.lastIndex, bytesMax) : [];
  return { kind: "append-entries", from: id, to, term, prev, entries, commitIndex };
}

/** The newest snapshot, in place of entries that are gone (§7). */
function newInstall(state: RaftState, to: NodeId): InstallSnapshot {
  const { id, term, snapshot, log } = state;
  assert(
    snapshot !== undefined && snapshot.index >= log.base.index,
    "a snapshot stands in for whatever the log has lost",
  );
  return { kind: "install-snapshot", from: id, to, term, snapshot };
}

/**
 * Records that an append or a snapshot was handed out. If the follower's progress has changed since
 * it was offered, it may no longer be the next one; then it is only a repetition.
 */
export function onAppendHandedOver(state: RaftState, append: Replication): void {
  const { role } = state;
  if (role.kind !== "leader" || append.term !== state.term) return;
  const peer = role.peers.get(append.to);
  if (peer === undefined) return;
  if (append.kind === "install-snapshot") {
    const { index } = append.snapshot;
    if (peer.progress.nextIndex <= index) peer.progress = snapshotSent(peer.progress, index);
    return;
  }
  if (append.prev.index !== peer.progress.nextIndex - 1) return;
  const { entries } = append;
  peer.progress = sent(peer.progress, append.prev, entries.length, totalEntryBytes(entries));
}

/**
 * Makes this log match the leader's up to the end of `message`, if it holds `prev` (§5.3), and
 * acknowledges exactly that much: its own tail may come from another leader.
 */
export function onAppendEntries(state: RaftState, message: AppendEntries): void {
  const { log } = state;
  const { prev, entries } = message;
  if (prev.index < state.commitIndex) {
    // The message is late: what is committed matches the leader's log, whatever the message repeats of it.
    acknowledge(state, message, state.commitIndex);
    return;
  }
  if (!log.holds(prev)) {
    const { id, term } = state;
    const hint = idOf(log.lastAtMost(prev.index, prev.term));
    const kind = "append-entries-rejection";
    const rejection = {
      kind,
      from: id,
      to: message.from,
      term,
      prevIndex: prev.index,
      hint,
    } as const;
    state.outbox.messages.push(rejection);
    return;
  }
  log.merge(entries);
  const matchIndex = prev.index + entries.length;
  commitTo(state, Math.min(message.commitIndex, matchIndex));
  acknowledge(state, message, matchIndex);
}

function acknowledge(
  state: RaftState,
  { from: to, isNotice }: AppendEntries,
  matchIndex: LogIndex,
): void {
  if (isNotice === true) return;
  const { id, term } = state;
  const kind = "append-entries-response";
  // The entries may still be on their way to the disk.
  state.outbox.messagesAfterPersist.push({ kind, from: id, to, term, matchIndex });
}

/** Learns what is committed. The leader never claims more than this node has acknowledged. */
export function onHeartbeat(state: RaftState, message: Heartbeat): void {
  commitTo(state, message.commitIndex);
  const { id, term, log, persistedHardState, commitIndex, outbox } = state;
  const { from, readRound, context } = message;
  const response = { kind: "heartbeat-response", from: id, to: from, term, readRound } as const;
  if (context !== undefined) {
    outbox.messages.push({ ...response, context });
    return;
  }
  // Confirming the round tells a removed leader that this node knows, so that it may go: the disk must know
  // first. But every leader must hear at once that this node is alive, however slow the disk is.
  const isBound = readRound !== none && log.hasChange(persistedHardState.commitIndex, commitIndex);
  if (isBound) outbox.messagesAfterPersist.push(response);
  outbox.messages.push(isBound ? { ...response, readRound: none } : response);
}

/** A follower holds this log up to `matchIndex`. */
export function onAppendEntriesResponse(
  state: RaftState,
  leader: Leader,
  peer: Peer,
  message: AppendEntriesResponse,
): void {
  const { firstIndex } = state.log;
  peer.progress = acked(peer.progress, message.matchIndex, firstIndex, state.options.inflight);
  // The slower followers acknowledge what is committed already, which cannot commit anything further.
  if (message.matchIndex > state.commitIndex) advanceCommit(state, leader);
}

/** A follower lacks the entry before an append: look further back, a whole term at a time (§5.3). */
export function onAppendEntriesRejection(
  state: RaftState,
  peer: Peer,
  message: AppendEntriesRejection,
): void {
  // `hint` is the follower's last entry that may match: wherever this log has a newer term, the two
  // differ. Nothing is known about entries that this log no longer has: a snapshot is sent then.
  const { index, term } = message.hint;
  const { log } = state;
  const candidate = index < log.base.index ? index : log.lastAtMost(index, term).index;
  peer.progress = rejected(peer.progress, message.prevIndex, candidate);
}

/** A follower answered a heartbeat, so what it has not acknowledged may have been lost. */
export function onAlive(state: RaftState, peer: Peer): void {
  peer.progress = alive(peer.progress, state.log.lastIndex);
}

/** Makes an append due. Unlike a heartbeat, it also commits what a follower has not acknowledged yet. */
export function announceCommit({ role }: RaftState): void {
  if (role.kind !== "leader") return;
  for (const peer of role.peers.values()) {
    if (peer.progress.kind === "replicate") peer.progress = { ...peer.progress, nudge: true };
  }
}

/** Returns empty appends like those of `announceCommit`, which followers do not acknowledge. */
export function commitNotices(state: RaftState): AppendEntries[] {
  if (state.role.kind !== "leader") return [];
  const notices: AppendEntries[] = [];
  for (const [to, { progress }] of state.role.peers) {
    if (progress.kind !== "replicate" || progress.nextIndex <= state.log.base.index) continue;
    notices.push({ ...newAppend(state, to, progress.nextIndex, 0), isNotice: true });
  }
  return notices;
}

/** The connection to a follower was lost. */
export function onUnreachable(state: RaftState, id: NodeId): void {
  const peer = state.role.kind === "leader" ? state.role.peers.get(id) : undefined;
  if (peer?.progress.kind === "replicate") peer.progress = disconnected(peer.progress);
}

/**
 * Commits what a majority has on disk, this node included. Only entries of the current term are
 * counted (§5.4.2, Figure 8); everything before them is committed with them.
 */
export function advanceCommit(state: RaftState, leader: Leader): void {
  const { log } = state;
  if (state.commitIndex === log.lastIndex) return;
  const index = committedIndex(state.voters, (id) =>
    id === state.id ? log.persistedIndex : (leader.peers.get(id)?.progress.matchIndex ?? none),
  );
  if (index <= state.commitIndex || log.termAt(index) !== state.term) return;
  leader.uncommittedBytes -= log.bytesBetween(state.commitIndex, index);
  commitTo(state, index);
}

function commitTo(state: RaftState, index: LogIndex): void {
  if (index <= state.commitIndex) return;
  assert(index <= state.log.lastIndex, "only what is in the log is committed");
  state.commitIndex = index;
}
