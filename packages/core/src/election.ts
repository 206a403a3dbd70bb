import { noteCandidate, noteTimeout } from "./backoff.ts";
import { doubtedEntry, noteOtherLog } from "./doubt.ts";
import { type EntryId, idOf, isUpToDate } from "./entry.ts";
import { RaftError } from "./errors.ts";
import { mustSync } from "./hard-state.ts";
import { type NodeId, none, termMax } from "./ids.ts";
import type { PreVote, PreVoteResponse, RequestVote, RequestVoteResponse } from "./message.ts";
import { allVoters, isVoter, voteResult } from "./quorum.ts";
import {
  becomeCandidate,
  becomeFollower,
  becomeLeader,
  becomePreCandidate,
  resetElectionTimer,
  voteFor,
} from "./roles.ts";
import { leaderOf, type RaftState } from "./state.ts";
import type { RoleKind } from "./status.ts";

/** One tick of a node that does not lead: if it has not heard from a leader for too long, it campaigns. */
export function tickElection(state: RaftState): void {
  if (hasYetToVote(state)) return;
  state.electionElapsedTicks += 1;
  if (state.electionElapsedTicks < state.electionTimeoutTicks) return;
  noteTimeout(state);
  // A node that may not campaign gives up its leader all the same. Otherwise it would stay loyal to one
  // that is gone, and others may need its vote: a change that it has not heard of may have made it a voter.
  if (!mayCampaign(state)) becomeFollower(state, state.term, none);
  campaign(state);
}

/**
 * Whether this node has voted, but nobody knows yet, since the vote is not durable. A candidate's time to win
 * begins when it asks, and a voter's timeout when it answers: until then, another campaign would only wait
 * for the same disk.
 */
function hasYetToVote(state: RaftState): boolean {
  return state.vote !== none && mustSync(state.persistedHardState, state);
}

/** One tick of a leader's quorum check: a leader that has lost its majority steps down (thesis §6.2). */
export function tickCheckQuorum(state: RaftState): void {
  if (state.role.kind !== "leader") return;
  state.electionElapsedTicks += 1;
  if (state.electionElapsedTicks < state.options.electionTimeoutTicks) return;
  state.electionElapsedTicks = 0;
  const { peers } = state.role;
  // Whoever seemed to refuse a snapshot may only have lost it.
  for (const peer of peers.values()) peer.isOlderSnapshotSent = false;
  if (!state.options.checkQuorum) return;

  const heard = voteResult(state.voters, (id) => id === state.id || peers.get(id)?.recentlyActive);
  if (heard !== "won") {
    becomeFollower(state, state.term, none, "no-quorum");
    return;
  }
  for (const peer of peers.values()) peer.recentlyActive = false;
}

/** Tries to become leader. With `preVote`, it first asks whether it could win. */
export function campaign(state: RaftState): void {
  if (!mayCampaign(state)) {
    resetElectionTimer(state);
    return;
  }
  if (!state.options.preVote) {
    campaignForReal(state, false);
    return;
  }
  becomePreCandidate(state);
  const { id: from, term, outbox } = state;
  const last = idOf(state.log.last);
  // The request shows that this node has left all earlier terms, which a crash must not undo.
  const isTermDurable = state.persistedHardState.term === term;
  const messages = isTermDurable ? outbox.messages : outbox.messagesAfterPersist;
  for (const to of otherVoters(state)) {
    messages.push({ kind: "pre-vote", from, to, term: term + 1, last });
  }
  tallyPreVotes(state);
}

/**
 * Only voters campaign, and not while they know of a committed configuration change that they have
 * not applied: they would count votes by a configuration that may be two steps behind.
 */
function mayCampaign({ id, voters, term, log, appliedIndex, commitIndex }: RaftState): boolean {
  if (!isVoter(voters, id) || term >= termMax) return false;
  return !log.hasChange(appliedIndex, commitIndex);
}

/**
 * The leader asks this node to take over: it campaigns at once, even if others are loyal to that
 * leader (thesis §3.10). But not while its state is being restored from a snapshot: it could answer
 * nobody, while the present leader can.
 */
export function onTimeoutNow(state: RaftState): void {
  if (state.appliedIndex < state.log.base.index) return;
  if (mayCampaign(state)) campaignForReal(state, true);
}

function campaignForReal(state: RaftState, transfer: boolean): void {
  becomeCandidate(state);
  const last = idOf(state.log.last);
  for (const to of otherVoters(state)) {
    // The request vouches for this log and this term, so it waits for the disk: a candidate that
    // forgot either in a crash could win with votes that were given to a longer log.
    state.outbox.messagesAfterPersist.push({
      kind: "request-vote",
      from: state.id,
      to,
      term: state.term,
      last,
      ...(transfer ? { transfer } : {}),
    });
  }
}

/** The voters other than this node. */
function otherVoters({ id, voters }: RaftState): NodeId[] {
  return allVoters(voters).filter((voter) => voter !== id);
}

/**
 * Whether to ignore vote and pre-vote requests from newer terms: a node that hears from a leader
 * stays loyal to it (leader stickiness, thesis §4.2.3). Needs `checkQuorum`: otherwise a leader that has lost
 * its majority, but still reaches this node, could block every election.
 */
export function isLoyal(state: RaftState): boolean {
  return (
    state.options.checkQuorum &&
    leaderOf(state) !== none &&
    state.electionElapsedTicks < state.options.electionTimeoutTicks
  );
}

/**
 * Whether this node may not vote yet, because a leader may count on it for its lease reads (thesis
 * §6.4.1). It may have confirmed that lease in an older term, or before it was restarted.
 */
export function owesLease({ options, ticks, leaderHeardAt }: RaftState): boolean {
  return options.leaseReads && ticks - leaderHeardAt < options.electionTimeoutTicks;
}

/**
 * Gives up the leader without waiting for the election timer, and returns its id, or `none`. Throws
 * `is_leader` or `lease_promised`.
 */
export function forgetLeader(state: RaftState): NodeId {
  const { id, role, term, options } = state;
  if (role.kind === "leader") {
    throw new RaftError("is_leader", `node ${id} leads term ${term}`, { leader: id });
  }
  const leader = leaderOf(state);
  if (leader === none) return none;
  if (options.leaseReads) {
    const reason = `node ${leader} may count on node ${id} for its lease reads`;
    throw new RaftError("lease_promised", reason, { leader });
  }
  becomeFollower(state, term, none);
  return leader;
}

/**
 * Answers whether this node would vote for the sender. That changes nothing, except that of two
 * nodes that ask at the same time, one gives way, or they would split the vote. Neither has started
 * a term yet, so one is as good as the other.
 *
 * A node that asks about a term which has already begun is refused, and so learns of that term. A
 * grant would tell it what a leader of that term has committed, and it would then acknowledge that
 * much to the deposed leader of its own term, whose log has other entries there.
 */
export function onPreVote(state: RaftState, message: PreVote): void {
  noteOtherLog(state, message.from, message.term - 1, message.last);
  // A doubt does not count here: voters that never campaign can show their logs only in a real election.
  const granted = message.term > state.term && isUpToDate(message.last, state.log.last);
  state.outbox.messages.push({
    kind: "pre-vote-response",
    from: state.id,
    to: message.from,
    term: granted ? message.term : state.term,
    granted,
    ...committedFor(state, message.last),
  });
  if (granted && state.role.kind === "pre-candidate" && givesWay(state, message)) {
    becomeFollower(state, state.term, none);
  }
}

/** Of two rivals, the one with the worse log gives way, or with equal logs the one with the higher id. */
function givesWay({ id, log }: RaftState, { from, last }: PreVote | RequestVote): boolean {
  return isUpToDate(last, log.last) && (from < id || !isUpToDate(log.last, last));
}

/** Votes at most once in a term, and only for a log at least as up-to-date as its own (§5.2, §5.4.1). */
export function onRequestVote(state: RaftState, message: RequestVote): void {
  noteOtherLog(state, message.from, message.term, message.last);
  const granted = mayVoteFor(state, message.from) && isFitToLead(state, message.last);
  const response: RequestVoteResponse = {
    kind: "request-vote-response",
    from: state.id,
    to: message.from,
    term: state.term,
    granted,
    ...committedFor(state, message.last),
  };
  noteCandidate(state, !granted && !givesWay(state, message));
  if (!granted) {
    state.outbox.messages.push(response);
    return;
  }
  voteFor(state, message.from);
  state.outbox.messagesAfterPersist.push(response);
}

/** Whether a log that ends with `last` has all that this node has, or may have lost (§5.4.1). */
function isFitToLead(state: RaftState, last: EntryId): boolean {
  return isUpToDate(last, doubtedEntry(state) ?? state.log.last);
}

/**
 * What to tell a candidate whose log ends with `last`, whether or not it gets the vote: the last
 * entry known to be committed, if the candidate may have it too. That very entry may have removed
 * this node, which now stands in the way with a tail that nobody will ever commit; or it may have
 * removed others, without whose votes the candidate cannot win until it knows.
 */
function committedFor({ log, commitIndex }: RaftState, last: EntryId): { committed?: EntryId } {
  if (commitIndex === none || commitIndex > last.index) return {};
  const term = log.termAt(commitIndex);
  return term === undefined ? {} : { committed: { term, index: commitIndex } };
}

/** Learns that an entry is committed, whoever says so, if this log holds that very entry (§5.3). */
export function learnCommitted(state: RaftState, committed: EntryId | undefined): void {
  const { log, role } = state;
  if (committed === undefined || committed.index <= state.commitIndex) return;
  if (role.kind === "leader" || !log.holds(committed)) return;
  state.commitIndex = committed.index;
  const campaigns = role.kind === "pre-candidate" || role.kind === "candidate";
  if (campaigns && !mayCampaign(state)) becomeFollower(state, state.term, none);
}

/**
 * Tells a node that refused its vote what is committed, if it missed a change of the configuration. If its
 * log is the best, nobody else can win; but before it knows of the change, it may take itself for a learner,
 * or need the votes of nodes that are gone.
 */
export function answerRefusal(
  state: RaftState,
  { from: to, granted, committed }: PreVoteResponse | RequestVoteResponse,
): void {
  if (granted || committed === undefined || committed.index >= state.confIndex) return;
  const { id, term, log } = state;
  const kind = "pre-vote-response";
  const known = committedFor(state, log.last);
  state.outbox.messages.push({ kind, from: id, to, term, granted: false, ...known });
}

/** Learns what is committed from a vote, unless that was the winning one: learning might end the campaign. */
function learnUnlessWon(state: RaftState, asking: RoleKind, committed: EntryId | undefined): void {
  if (state.role.kind === asking) learnCommitted(state, committed);
}

function mayVoteFor(state: RaftState, candidate: number): boolean {
  return state.vote === candidate || (state.vote === none && leaderOf(state) === none);
}

/** Refuses a vote request from an older term, so that its sender learns of this one (§5.1). */
export function refuseStaleVote(state: RaftState, message: PreVote | RequestVote): void {
  const kind = message.kind === "pre-vote" ? "pre-vote-response" : "request-vote-response";
  const { id, term } = state;
  state.outbox.messages.push({ kind, from: id, to: message.from, term, granted: false });
}

/** Counts an answer to a pre-vote. A grant names the term that was asked about. */
export function onPreVoteResponse(state: RaftState, message: PreVoteResponse): void {
  if (!message.granted) learnCommitted(state, message.committed);
  answerRefusal(state, message);
  if (state.role.kind !== "pre-candidate") return;
  if (message.granted && message.term !== state.term + 1) return;
  recordVote(state.role.votes, message);
  tallyPreVotes(state);
  learnUnlessWon(state, "pre-candidate", message.committed);
}

/** Counts a vote of the current term; only a voter's first answer counts. */
export function onRequestVoteResponse(state: RaftState, message: RequestVoteResponse): void {
  if (!message.granted) learnCommitted(state, message.committed);
  answerRefusal(state, message);
  if (state.role.kind !== "candidate") return;
  // A voter grants its vote only if it has no entry beyond this log.
  if (message.granted) noteOtherLog(state, message.from, message.term, idOf(state.log.last));
  recordVote(state.role.votes, message);
  tallyVotes(state);
  learnUnlessWon(state, "candidate", message.committed);
}

/** Counts the candidate's own vote once it is durable. */
export function countOwnVote(state: RaftState): void {
  if (state.role.kind !== "candidate") return;
  const { term, vote } = state.persistedHardState;
  if (term !== state.term || vote !== state.id) return;
  state.role.votes.set(state.id, true);
  tallyVotes(state);
}

function recordVote(
  votes: Map<number, boolean>,
  answer: { readonly from: number; readonly granted: boolean },
): void {
  if (!votes.has(answer.from)) votes.set(answer.from, answer.granted);
}

function tallyPreVotes(state: RaftState): void {
  if (state.role.kind !== "pre-candidate") return;
  const { votes } = state.role;
  const result = voteResult(state.voters, (id) => votes.get(id));
  if (result === "won") campaignForReal(state, false);
  else if (result === "lost") becomeFollower(state, state.term, none);
}

function tallyVotes(state: RaftState): void {
  if (state.role.kind !== "candidate") return;
  const { votes } = state.role;
  // A candidate that may have lost entries counts its own vote only if it would grant it to this log.
  const mayCountOwn = isFitToLead(state, state.log.last);
  const counted = (id: NodeId) => (id !== state.id || mayCountOwn ? votes.get(id) : undefined);
  const result = voteResult(state.voters, counted);
  if (result === "won") becomeLeader(state);
  else if (result === "lost") becomeFollower(state, state.term, none);
}
