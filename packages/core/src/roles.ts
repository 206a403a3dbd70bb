import { assert } from "./assert.ts";
import { drawElectionTimeout, noteWon } from "./backoff.ts";
import { newEntry } from "./entry.ts";
import { type NodeId, none, type Term, termMax } from "./ids.ts";
import { newPeer, type Peer, type RaftState, type Role, type StepDownReason } from "./state.ts";

/** The only writers of `term`, `vote` and `role`. */

/**
 * Follows `leader`, or nobody yet, in `term`, which may be newer than the current one. If this node
 * was leader, its status shows `reason`.
 */
export function becomeFollower(
  state: RaftState,
  term: Term,
  leader: NodeId,
  reason: StepDownReason = "newer-term",
): void {
  assert(term >= state.term, "the term never decreases (§5.1)");
  if (term > state.term) {
    state.term = term;
    state.vote = none;
  }
  // A node that merely learns of a newer term keeps its timer running: only a live leader or a
  // granted vote resets it, so that a hopeless candidate cannot keep the others from campaigning.
  if (state.role.kind === "leader") {
    state.stepDownReason = reason;
    resetElectionTimer(state);
  }
  changeRole(state, { kind: "follower", leader, reads: new Map() });
}

/** Starts asking whether a campaign would win (thesis §9.6). */
export function becomePreCandidate(state: RaftState): void {
  assert(state.role.kind !== "leader", "a leader does not campaign");
  resetElectionTimer(state);
  changeRole(state, { kind: "pre-candidate", votes: new Map([[state.id, true]]) });
}

/** Starts a campaign in a new term and votes for itself; that vote counts once it is durable (§5.2). */
export function becomeCandidate(state: RaftState): void {
  assert(state.role.kind !== "leader", "a leader does not campaign");
  assert(state.term < termMax, "there is a term after this one");
  state.term += 1;
  state.vote = state.id;
  resetElectionTimer(state);
  changeRole(state, { kind: "candidate", votes: new Map() });
}

/** Becomes leader of the current term, and appends the empty entry that will show what is committed (§8). */
export function becomeLeader(state: RaftState): void {
  assert(state.role.kind === "candidate", "only a candidate wins an election");
  noteWon(state);
  const { log } = state;
  const peers = new Map<NodeId, Peer>();
  for (const id of state.peers) peers.set(id, newPeer(log.lastIndex + 1, false));
  // Any of the entries that it inherits may be a configuration change.
  const pendingConfIndex = log.lastIndex;
  log.append(newEntry({ term: state.term, index: log.lastIndex + 1 }, "no-op"));
  state.electionElapsedTicks = 0;
  state.heartbeatElapsedTicks = 0;
  changeRole(state, {
    kind: "leader",
    peers,
    uncommittedBytes: log.bytesBetween(state.commitIndex, log.lastIndex),
    readRounds: [],
    readRound: 0,
    offeredRound: 0,
    pendingReadCount: 0,
    pendingConfIndex,
    transfer: undefined,
    transferBegun: false,
    retirement: undefined,
  });
}

/** Votes for `candidate` in the current term, and gives it time to win (§5.2). */
export function voteFor(state: RaftState, candidate: NodeId): void {
  assert(state.vote === none || state.vote === candidate, "one vote in a term (§5.2)");
  state.vote = candidate;
  resetElectionTimer(state);
}

/** Restarts the election timer, with a new random timeout (§5.2). */
export function resetElectionTimer(state: RaftState): void {
  state.electionElapsedTicks = 0;
  drawElectionTimeout(state);
}

/**
 * Changes the role and drops what only the old one needed. This node's pending reads fail, so that
 * none is left without an answer.
 */
function changeRole(state: RaftState, role: Role): void {
  const old = state.role;
  state.role = role;
  switch (old.kind) {
    case "follower":
      for (const readId of old.reads.keys()) state.outbox.reads.push({ readId, index: none });
      break;
    case "leader":
      for (const { requests } of old.readRounds) {
        for (const { from, readId } of requests) {
          if (from === state.id) state.outbox.reads.push({ readId, index: none });
        }
      }
      break;
    case "pre-candidate":
    case "candidate":
      break;
  }
}
