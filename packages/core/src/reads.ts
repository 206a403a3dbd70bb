import { assert } from "./assert.ts";
import { RaftError } from "./errors.ts";
import { type LogIndex, none, type ReadId } from "./ids.ts";
import type { HeartbeatResponse, ReadIndex, ReadIndexResponse } from "./message.ts";
import { alive } from "./progress.ts";
import { committedIndex, voteResult } from "./quorum.ts";
import {
  hasCommittedInTerm,
  type Leader,
  leaderOf,
  type Peer,
  type RaftState,
  type ReadRequest,
} from "./state.ts";

/**
 * Linearizable reads without log entries (thesis §6.4). The leader notes its commit index, confirms with a
 * round of heartbeats that no other leader has been elected, and only then lets the read proceed. All reads
 * that arrive before a round's heartbeats are handed out share the round. The leader numbers the rounds, so
 * that an acknowledgement can never confirm a read that began after it was sent.
 *
 * A follower's read needs no round if that follower and the leader are a majority: see `confirmsItself`.
 */

/**
 * Starts a read and returns whether a new round of heartbeats must go out for it. With `namesTerm`, a
 * follower's request has a `senderTerm`. Throws if refused.
 */
export function startRead(
  state: RaftState,
  namesTerm: boolean,
): { readId: ReadId; newRound: boolean } {
  const { role } = state;
  const request: ReadRequest = { from: state.id, readId: state.nextReadId };
  if (role.kind === "leader") {
    const refusal = refusalOf(state, role);
    if (refusal !== undefined) throw refusal;
    state.nextReadId += 1;
    return { readId: request.readId, newRound: admit(state, role, request) };
  }
  const leader = leaderOf(state);
  if (role.kind !== "follower" || leader === none) {
    throw new RaftError("not_leader", `node ${state.id} knows no leader in term ${state.term}`);
  }
  if (role.reads.size >= state.options.pendingReadCountMax) {
    throw new RaftError("busy", `${role.reads.size} reads are waiting for the leader`, { leader });
  }
  state.nextReadId += 1;
  const { readId } = request;
  role.reads.set(readId, state.ticks + state.options.electionTimeoutTicks);
  const message: ReadIndex = { kind: "read-index", from: state.id, to: leader, term: 0, readId };
  state.outbox.messages.push(namesTerm ? { ...message, senderTerm: state.term } : message);
  return { readId, newRound: false };
}

/**
 * A follower forwarded a read. Returns whether a new round of heartbeats must go out for it. A node
 * that cannot serve the read says nothing, and the follower gives up in time: to implementations
 * that know no refusals, one would look like the permission to read at once.
 */
export function onReadIndex(state: RaftState, message: ReadIndex): boolean {
  const { role } = state;
  if (role.kind !== "leader") return false;
  if (confirmsItself(state, role, message)) {
    answerAtOnce(state, role, message);
    return false;
  }
  if (isFull(state, role)) return false;
  const { from, readId, context } = message;
  return admit(state, role, context === undefined ? { from, readId } : { from, readId, context });
}

/**
 * Whether `request` proves what a round of heartbeats would. Its sender was in this term after the read
 * began, and the leader still is. If the two are a majority, then no leader of a later term was elected
 * before the read began, because it would have needed the vote of one of them.
 *
 * The request may have travelled for any time. So it proves nothing about other reads or about the present,
 * and must not count for rounds, leases or the quorum check.
 */
function confirmsItself(state: RaftState, leader: Leader, request: ReadIndex): boolean {
  if (request.senderTerm !== state.term) return false;
  // Before that, the commit index may lack what earlier leaders have committed (§8).
  if (!hasCommittedInTerm(state)) return false;
  // With this precaution, the argument needs only one configuration.
  if (leader.pendingConfIndex > state.appliedIndex) return false;
  return voteResult(state.voters, (id) => id === state.id || id === request.from) === "won";
}

/** Answers with the commit index, whose entry is of the leader's own term. */
function answerAtOnce(state: RaftState, leader: Leader, { from: to, readId }: ReadIndex): void {
  const { id: from, term, commitIndex: index } = state;
  const kind = "read-index-response";
  state.outbox.messages.push({ kind, from, to, term, readId, index, indexTerm: term });
  // A follower that lacks the entry cannot learn of its commit from this answer, so an append follows.
  const peer = leader.peers.get(to);
  if (peer !== undefined && peer.progress.matchIndex < index) {
    peer.progress = alive(peer.progress, state.log.lastIndex);
  }
}

function refusalOf(state: RaftState, leader: Leader): RaftError | undefined {
  if (!hasCommittedInTerm(state)) {
    return new RaftError("leader_not_ready", `nothing is committed in term ${state.term} yet`);
  }
  if (isFull(state, leader)) {
    return new RaftError("busy", `${leader.pendingReadCount} reads are waiting for confirmation`);
  }
  return undefined;
}

function isFull({ options }: RaftState, leader: Leader): boolean {
  return leader.pendingReadCount >= options.pendingReadCountMax;
}

/** Adds a read to the open round, or to a new one. A node that is its own majority answers at once. */
function admit(state: RaftState, leader: Leader, request: ReadRequest): boolean {
  const index = readIndexOf(state);
  if (isQuorumAlone(state) && index <= state.commitIndex) {
    answer(state, request, index);
    return false;
  }
  leader.pendingReadCount += 1;
  const newest = leader.readRounds.at(-1);
  if (newest !== undefined && newest.round > leader.offeredRound) {
    newest.index = index;
    newest.requests.push(request);
    return false;
  }
  leader.readRound += 1;
  leader.readRounds.push({ round: leader.readRound, index, requests: [request] });
  return true;
}

/** What a read that begins now must see: at least the first entry of the leader's own term (§8). */
function readIndexOf(state: RaftState): LogIndex {
  const { log, commitIndex, term } = state;
  if (hasCommittedInTerm(state)) return commitIndex;
  return log.lastAtMost(log.lastIndex, term - 1).index + 1;
}

function isQuorumAlone(state: RaftState): boolean {
  return voteResult(state.voters, (id) => id === state.id) === "won";
}

/** A follower confirmed all rounds up to the one that it echoes. Once a majority has, the reads go ahead. */
export function onRoundConfirmed(
  state: RaftState,
  leader: Leader,
  peer: Peer,
  message: HeartbeatResponse,
): void {
  if (message.readRound <= peer.confirmedRound) return;
  assert(message.readRound <= leader.offeredRound, "only a round that was sent is confirmed");
  peer.confirmedRound = message.readRound;
  releaseReads(state, leader);
}

/** Answers the reads of all rounds that a majority has confirmed, and whose index is committed. */
export function releaseReads(state: RaftState, leader: Leader): void {
  if (leader.readRounds.length > 0) releaseConfirmed(state, leader);
}

/** Apart from its caller, which would otherwise allocate the scope of the closure for every answer. */
function releaseConfirmed(state: RaftState, leader: Leader): void {
  const confirmed = committedIndex(state.voters, (id) =>
    id === state.id ? leader.readRound : (leader.peers.get(id)?.confirmedRound ?? none),
  );
  let released = 0;
  for (const { round, index, requests } of leader.readRounds) {
    if (round > confirmed || index > state.commitIndex) break;
    for (const request of requests) answer(state, request, index);
    leader.pendingReadCount -= requests.length;
    released += 1;
  }
  leader.readRounds.splice(0, released);
}

function answer(state: RaftState, request: ReadRequest, index: LogIndex): void {
  const { from: to, ...named } = request;
  const { id: from, term } = state;
  if (to === from) {
    state.outbox.reads.push({ readId: request.readId, index });
    return;
  }
  state.outbox.messages.push({ kind: "read-index-response", from, to, term, ...named, index });
}

/**
 * The leader answered a read that this node forwarded. If this node has given up on that read, the
 * answer is ignored.
 */
export function onReadIndexResponse(state: RaftState, message: ReadIndexResponse): void {
  const { readId, index } = message;
  if (state.role.kind !== "follower" || !state.role.reads.delete(readId)) return;
  state.outbox.reads.push({ readId, index });
}

/** One tick of the reads that a follower forwarded: those that have had no answer in time fail. */
export function tickReads(state: RaftState): void {
  if (state.role.kind !== "follower") return;
  for (const [readId, deadline] of state.role.reads) {
    if (deadline > state.ticks) break;
    state.role.reads.delete(readId);
    state.outbox.reads.push({ readId, index: none });
  }
}
