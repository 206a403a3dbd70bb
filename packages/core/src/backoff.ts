// Raft elects a leader only if votes arrive well within the election timeout (§5.6), and a vote needs a sync
// on the candidate and another on the voter. If disks are slower than that, every election is cut short by
// the next. So a node without a leader waits longer between its campaigns once it has seen that votes take
// long. Silence shows nothing of the kind, so a partition changes no timer.
//
// A node learns that its disk has recovered only from the next sync. If all nodes waited after a failed
// election, there would be none for long. So the best of the rivals in an election goes first: it waits only
// the configured timeout, and the longer timeouts of the others leave it the time to win. So does a leader
// that steps down before it has committed, since the election of its term is over.
//
// Only the timer for campaigns grows. The wait for a silent leader, loyalty, leases and the quorum check go
// by `options.electionTimeoutTicks`.
//
// The better rival has the newer log, or with equal logs the lower id. A node forgets the longer timeout once
// a leader has committed an entry of its term. `slow-disks.test.ts` demands a leader within five timeouts
// after the disks recover, in nine trials of ten. But if they recover while the best rival waits out its
// longer timeout, or after an election has failed for a lost message, the next election comes only after the
// longer timeout.
import { mustSync } from "./hard-state.ts";
import { none, type Term, type Ticks } from "./ids.ts";
import type { RequestVote, RequestVoteResponse } from "./message.ts";
import { type Backoff, hasCommittedInTerm, leaderOf, type RaftState } from "./state.ts";

/** The backoff of a node that has seen no slow vote. */
export const noBackoff: Backoff = {
  forVotesTicks: 0,
  forSyncTicks: 0,
  syncTicks: 0,
  endedTerms: undefined,
  refusals: new Map(),
  rank: { term: none, isFirst: false, firstCount: 0 },
  wonTerm: none,
};

/**
 * For how many syncs an election must have time. A voter may have to finish another write before it
 * syncs its vote, and the time of a third is left for the network.
 */
const syncsPerElection = 3;

/**
 * By what factor one sync can lengthen the timeout. A disk that has stalled once, for minutes, must not keep
 * its node from campaigning for minutes more.
 */
const syncGrowthMax = 8;

/**
 * In how many terms a node may go first before it has to wait out a longer timeout. Going first cuts an
 * election short. Without a limit, a fast rival could provoke that in every term, and no slow vote would count.
 */
const firstCountMax = 3;

/** Draws the timeout of the election timer from [T, 2T), and adds this node's delay (§5.2). */
export function drawElectionTimeout(state: RaftState): void {
  const { electionTimeoutTicks, campaignDelayTicks } = state.options;
  const least = leaderOf(state) === none ? leastTimeoutOf(state) : electionTimeoutTicks;
  state.electionTimeoutTicks = least + state.random.below(least) + campaignDelayTicks;
}

/** One tick. It measures how long a new term or vote waits for the disk, or ends the backoff. */
export function tickBackoff(state: RaftState): void {
  const { backoff } = state;
  if (backoff === undefined) return;
  if (leaderOf(state) !== none) {
    // A new leader may be deposed at once, by a candidate whose later term was still being synced. If the
    // nodes had forgotten by then how slow votes are, the same would happen to the next leader.
    if (backoff === noBackoff || !hasCommittedInTerm(state)) return;
    const rank = backoff.rank && noBackoff.rank;
    const isOld = backoff.wonTerm === undefined;
    state.backoff = isOld ? { ...noBackoff, rank, wonTerm: undefined } : noBackoff;
    return;
  }
  const before = leastTimeoutOf(state);
  if (mustSync(state.persistedHardState, state)) {
    state.backoff = { ...backoff, syncTicks: backoff.syncTicks + 1 };
  }
  const least = leastTimeoutOf(state);
  // A timeout that is too short was drawn while there was a leader.
  if (least > before || least > state.electionTimeoutTicks) drawElectionTimeout(state);
}

/**
 * A new term or vote has become durable. Only this sync counts from now on, so a node whose disk has
 * recovered does not go on waiting much longer than its rivals.
 */
export function noteSynced(state: RaftState): void {
  const { backoff } = state;
  if (backoff === undefined || backoff.syncTicks + backoff.forSyncTicks === 0) return;
  const before = leastTimeoutOf(state);
  const forSyncTicks = Math.min(slowTimeoutOf(state), syncsPerElection * backoff.syncTicks);
  state.backoff = { ...backoff, forSyncTicks, syncTicks: 0 };
  if (leastTimeoutOf(state) < before) drawElectionTimeout(state);
}

/** The election timer has fired. If the term has no leader, this node gives up on its election. */
export function noteTimeout(state: RaftState): void {
  const { backoff, term } = state;
  if (backoff === undefined || leaderOf(state) !== none || term === none) return;
  // A node that goes first has not tried whether its longer timeout is enough.
  if (goesFirst(state)) return;
  const endedTerms = { first: backoff.endedTerms?.first ?? term, last: term };
  state.backoff = { ...backoff, endedTerms, rank: backoff.rank && noBackoff.rank };
}

/**
 * A candidate of this term has asked for a vote. `isAhead` says that this node refuses it, and is the better
 * of the two. The node goes first while that holds for all candidates of the term.
 */
export function noteCandidate(state: RaftState, isAhead: boolean): void {
  const { backoff, term } = state;
  if (backoff?.rank === undefined || leaderOf(state) !== none) return;
  const { rank } = backoff;
  if (isAhead && (rank.term === term || rank.firstCount >= firstCountMax)) return;
  const before = leastTimeoutOf(state);
  const firstCount = rank.firstCount + (isAhead ? 1 : 0);
  state.backoff = { ...backoff, rank: { term, isFirst: isAhead, firstCount } };
  if (leastTimeoutOf(state) !== before) drawElectionTimeout(state);
}

/** This node has won the election of its term. */
export function noteWon(state: RaftState): void {
  const { backoff, term } = state;
  if (backoff?.wonTerm !== undefined) state.backoff = { ...backoff, wonTerm: term };
}

/** Looks at a real vote, or at a request for one, for signs that the sender's disk is slow. */
export function noteVote(state: RaftState, message: RequestVote | RequestVoteResponse): void {
  const { backoff } = state;
  const { from, term } = message;
  if (backoff === undefined || leaderOf(state) !== none || !state.peers.includes(from)) return;
  if (message.kind === "request-vote-response" && !message.granted) {
    state.backoff = { ...backoff, refusals: new Map(backoff.refusals).set(from, term) };
    return;
  }
  // A rival's request may come late because that rival was cut off, and began its campaign late. But a
  // refusal needs no sync. If it has overtaken the request, the request has waited for the disk.
  if (message.kind === "request-vote" && term > (backoff.refusals.get(from) ?? none)) return;
  const needed = timeoutForVote(state, backoff, term);
  if (needed <= slowTimeoutOf(state)) return;
  // The timeout doubles again only after the longer one has proved too short as well.
  state.backoff = { ...backoff, forVotesTicks: needed, endedTerms: undefined };
  drawElectionTimeout(state);
}

/** The timeout that a vote of `term` calls for if it arrives now, or 0 if it shows nothing. */
function timeoutForVote(state: RaftState, { endedTerms }: Backoff, term: Term): Ticks {
  // This node's timer has ended that election, so nobody knows how much longer it should have lasted.
  if (endedTerms !== undefined && endedTerms.first <= term && term <= endedTerms.last) {
    return 2 * slowTimeoutOf(state);
  }
  // The timer of a candidate shows how long the vote has taken.
  const isOwnCampaign = term === state.term && state.vote === state.id;
  return isOwnCampaign ? syncsPerElection * state.electionElapsedTicks : 0;
}

/** The shortest timeout of a node that has no leader. */
function leastTimeoutOf(state: RaftState): Ticks {
  return goesFirst(state) ? state.options.electionTimeoutTicks : slowTimeoutOf(state);
}

/** Whether this node has won its term, or is the best of its rivals, and so does not use the longer timeout. */
function goesFirst({ backoff, term }: RaftState): boolean {
  if (term !== none && backoff?.wonTerm === term) return true;
  return backoff?.rank?.isFirst === true && backoff.rank.term === term;
}

/** The shortest timeout that leaves time for votes as slow as this node has seen them. */
function slowTimeoutOf({ options, backoff = noBackoff }: RaftState): Ticks {
  const settled = Math.max(
    options.electionTimeoutTicks,
    backoff.forVotesTicks,
    backoff.forSyncTicks,
  );
  const forSync = Math.min(syncsPerElection * backoff.syncTicks, syncGrowthMax * settled);
  return Math.max(settled, forSync);
}
