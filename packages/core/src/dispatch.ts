import { unreachable } from "./assert.ts";
import { noteVote } from "./backoff.ts";
import { decodeConfChange } from "./conf-codec.ts";
import {
  answerRefusal,
  isLoyal,
  learnCommitted,
  onPreVote,
  onPreVoteResponse,
  onRequestVote,
  onRequestVoteResponse,
  onTimeoutNow,
  owesLease,
  refuseStaleVote,
} from "./election.ts";
import { sendHeartbeats } from "./heartbeat.ts";
import { type NodeId, none } from "./ids.ts";
import { beginTransfer, requestCampaign } from "./leadership-transfer.ts";
import { proposeConfChange, retireIfTold } from "./membership.ts";
import type {
  AppendEntriesRejection,
  AppendEntriesResponse,
  HeartbeatResponse,
  Message,
} from "./message.ts";
import { onReadIndex, onReadIndexResponse, onRoundConfirmed, releaseReads } from "./reads.ts";
import {
  appendCommands,
  onAlive,
  onAppendEntries,
  onAppendEntriesRejection,
  onAppendEntriesResponse,
  onHeartbeat,
} from "./replication.ts";
import { becomeFollower, resetElectionTimer } from "./roles.ts";
import { onInstallSnapshot } from "./snapshot-transfer.ts";
import type { Leader, RaftState } from "./state.ts";

/** Handles one valid message. The term comes first, whatever the message says (§5.1). */
export function dispatch(state: RaftState, message: Message): void {
  switch (message.kind) {
    case "propose":
      if (message.change === undefined) appendCommands(state, message.commands);
      else proposeConfChange(state, decodeConfChange(message.change).change);
      return;
    case "read-index":
      if (onReadIndex(state, message) && state.role.kind === "leader") {
        sendHeartbeats(state, state.role);
      }
      return;
    default:
      break;
  }
  if (message.kind === "request-vote" || message.kind === "request-vote-response") {
    noteVote(state, message);
  }
  if (message.term >= state.term && isUnwanted(state, message)) return;
  if (message.term > state.term) {
    if (adoptsTerm(message)) becomeFollower(state, message.term, claimedLeader(message));
  } else if (message.term < state.term) {
    onStale(state, message);
    return;
  }
  dispatchInTerm(state, message);
}

/** The messages that belong to a term; the others do not. */
type InTerm = Exclude<Message, { readonly kind: "propose" | "read-index" }>;

type VoteRequest = Extract<Message, { readonly kind: "pre-vote" | "request-vote" }>;

function isVoteRequest(message: InTerm): message is VoteRequest {
  return message.kind === "pre-vote" || message.kind === "request-vote";
}

/** Whether to ignore a vote request, out of loyalty to a leader or because a lease still binds this node. */
function isUnwanted(state: RaftState, message: InTerm): boolean {
  if (!isVoteRequest(message) || isTransfer(message)) return false;
  return owesLease(state) || (message.term > state.term && isLoyal(state));
}

/** Whether the leader itself asked for the election: then nobody owes it loyalty (thesis §3.10). */
function isTransfer(message: VoteRequest): boolean {
  return message.kind === "request-vote" && message.transfer === true;
}

/** Whether the message's term has begun: a pre-vote and its grant only talk about one (thesis §9.6). */
function adoptsTerm(message: InTerm): boolean {
  return !(
    message.kind === "pre-vote" ||
    (message.kind === "pre-vote-response" && message.granted)
  );
}

/** The leader of the message's term, if the message comes from it. */
function claimedLeader(message: InTerm): NodeId {
  switch (message.kind) {
    case "append-entries":
    case "install-snapshot":
    case "heartbeat":
    case "timeout-now":
      return message.from;
    default:
      return none;
  }
}

/**
 * Handles a message from an older term. A sender that asked for something is told of this term
 * (§5.1); a vote may still say what is committed.
 */
function onStale(state: RaftState, message: InTerm): void {
  switch (message.kind) {
    case "pre-vote":
    case "request-vote":
      refuseStaleVote(state, message);
      break;
    case "append-entries":
    case "install-snapshot":
    case "heartbeat": {
      const { id, term } = state;
      const to = message.from;
      state.outbox.messages.push({
        kind: "heartbeat-response",
        from: id,
        to,
        term,
        readRound: none,
      });
      break;
    }
    case "pre-vote-response":
    case "request-vote-response":
      // The vote no longer counts. But what is committed stays committed, and the sender may remain
      // in its old term for long: a node that was removed, say, never campaigns.
      learnCommitted(state, message.committed);
      answerRefusal(state, message);
      break;
    default:
      break;
  }
}

/** Handles a message of the current term, or a pre-vote, which asks about a later one. */
function dispatchInTerm(state: RaftState, message: InTerm): void {
  switch (message.kind) {
    case "pre-vote":
      onPreVote(state, message);
      break;
    case "pre-vote-response":
      onPreVoteResponse(state, message);
      break;
    case "request-vote":
      onRequestVote(state, message);
      break;
    case "request-vote-response":
      onRequestVoteResponse(state, message);
      break;
    case "append-entries":
      hearLeader(state, message.from);
      onAppendEntries(state, message);
      break;
    case "heartbeat":
      hearLeader(state, message.from);
      onHeartbeat(state, message);
      break;
    case "install-snapshot":
      hearLeader(state, message.from);
      onInstallSnapshot(state, message);
      break;
    case "timeout-now":
      hearLeader(state, message.from);
      onTimeoutNow(state);
      break;
    case "transfer-leader":
      if (state.role.kind === "leader") beginTransfer(state, message.from);
      break;
    case "append-entries-response":
    case "append-entries-rejection":
    case "heartbeat-response":
      if (state.role.kind === "leader") onAnswer(state, state.role, message);
      break;
    case "read-index-response":
      if (message.indexTerm !== undefined) {
        learnCommitted(state, { term: message.indexTerm, index: message.index });
      }
      onReadIndexResponse(state, message);
      break;
    default:
      unreachable(message);
  }
}

/** This term has a leader: follow it, and restart the election timer (§5.2). */
function hearLeader(state: RaftState, leader: NodeId): void {
  const follows = state.role.kind === "follower" && state.role.leader === leader;
  if (!follows) becomeFollower(state, state.term, leader);
  state.leaderHeardAt = state.ticks;
  resetElectionTimer(state);
}

/** What a follower says to its leader about an append or a heartbeat. */
type Answer = AppendEntriesResponse | AppendEntriesRejection | HeartbeatResponse;

/** Handles an answer if the sender is one of the leader's peers; otherwise ignores it. */
function onAnswer(state: RaftState, leader: Leader, message: Answer): void {
  const peer = leader.peers.get(message.from);
  if (peer === undefined) return;
  peer.recentlyActive = true;
  switch (message.kind) {
    case "append-entries-response":
      onAppendEntriesResponse(state, leader, peer, message);
      releaseReads(state, leader);
      if (leader.transfer?.to === message.from) requestCampaign(state, leader);
      break;
    case "append-entries-rejection":
      onAppendEntriesRejection(state, peer, message);
      break;
    case "heartbeat-response":
      onAlive(state, peer);
      onRoundConfirmed(state, leader, peer, message);
      retireIfTold(state, leader);
      break;
    default:
      unreachable(message);
  }
}
