import { assert } from "./assert.ts";
import { applyConfChange, type ConfChange, leaveJoint } from "./conf-change.ts";
import { confStateAfter, encodeConfChange } from "./conf-codec.ts";
import { isJoint } from "./conf-state.ts";
import { type Entry, newEntry } from "./entry.ts";
import { RaftError } from "./errors.ts";
import { type LogIndex, type NodeId, none } from "./ids.ts";
import { isVoter, voteResult } from "./quorum.ts";
import { becomeFollower } from "./roles.ts";
import {
  configure,
  hasCommittedInTerm,
  type Leader,
  leaderOf,
  type Peer,
  type RaftState,
} from "./state.ts";

/**
 * Configuration changes (§6, thesis §4). A change takes effect when its entry is applied, and only
 * one is under way at a time. So a log never holds two changes beyond its commit index: a node that
 * has the second knows that the first is committed, and does not campaign before it has applied it.
 * Hence any two nodes that could win an election in the same term have configurations that are
 * equal or adjacent, so their majorities overlap.
 */

/**
 * The largest context of a change, in bytes: enough for the details of thousands of members, and less
 * than a message may carry.
 */
const contextBytesMax = 2 ** 20;

/**
 * Appends `change` to the leader's log and returns its index. Throws `not_leader`, `transferring`,
 * `leader_not_ready`, `change_pending`, `invalid_change` or `too_large`, in which case nothing has
 * happened.
 */
export function proposeConfChange(state: RaftState, change: ConfChange): LogIndex {
  const { role } = state;
  if (role.kind !== "leader") {
    throw new RaftError("not_leader", `node ${state.id} is not the leader of term ${state.term}`, {
      leader: leaderOf(state),
    });
  }
  if (role.transfer !== undefined || role.retirement !== undefined) {
    const leader = role.transfer?.to ?? none;
    throw new RaftError("transferring", `node ${state.id} is handing leadership over`, { leader });
  }
  if (!hasCommittedInTerm(state)) {
    throw new RaftError("leader_not_ready", `nothing is committed in term ${state.term} yet`);
  }
  if (role.pendingConfIndex > state.appliedIndex) {
    throw new RaftError(
      "change_pending",
      `entry ${role.pendingConfIndex} may change the configuration and is not applied yet`,
    );
  }
  const { length } = change.context;
  if (length > contextBytesMax) {
    throw new RaftError("too_large", `a context of ${length} bytes exceeds ${contextBytesMax}`);
  }
  return append(state, role, change);
}

function append(state: RaftState, leader: Leader, change: ConfChange): LogIndex {
  const result = applyConfChange(state.confState, change);
  const { log, term } = state;
  const data = encodeConfChange(change, result);
  const entry = newEntry({ term, index: log.lastIndex + 1 }, "conf-change", data);
  log.append(entry);
  leader.uncommittedBytes += log.bytesBetween(entry.index - 1, entry.index);
  leader.pendingConfIndex = entry.index;
  return entry.index;
}

/** Adopts the configuration that results from `entry`, which is being applied. */
export function applyChange(state: RaftState, entry: Entry): void {
  assert(entry.kind === "conf-change", "only a change changes the configuration");
  configure(state, confStateAfter(state.confState, entry.data, entry.index), entry.index);
  const { role } = state;
  const votes = isVoter(state.voters, state.id);
  switch (role.kind) {
    case "leader": {
      if (votes) break;
      // The leader is still needed: the others must learn that this entry is committed, or they
      // could be stuck.
      role.retirement = { index: entry.index, toldRounds: new Map() };
      break;
    }
    case "pre-candidate":
    case "candidate":
      if (!votes) becomeFollower(state, state.term, none);
      break;
    case "follower":
      break;
  }
  if (role.kind !== "leader" || role.transfer === undefined) return;
  if (!isVoter(state.voters, role.transfer.to)) role.transfer = undefined;
}

/**
 * Leaves a joint configuration that leaders leave automatically, whichever node leads by now; but
 * not before it has committed in its term and applied any change that it inherited.
 */
export function leaveJointIfDue(state: RaftState): void {
  const { role, confState } = state;
  if (role.kind !== "leader" || !isJoint(confState) || !confState.autoLeave) return;
  if (role.pendingConfIndex > state.appliedIndex || !hasCommittedInTerm(state)) return;
  append(state, role, leaveJoint);
}

/** A follower answered a heartbeat: an excluded leader steps down once a majority knows. */
export function retireIfTold(state: RaftState, leader: Leader): void {
  const { retirement, peers } = leader;
  if (retirement === undefined) return;
  const told = voteResult(state.voters, (id) => {
    const peer = peers.get(id);
    return peer !== undefined && knowsOfRetirement(retirement.toldRounds.get(id), peer)
      ? true
      : undefined;
  });
  if (told !== "won") return;
  const successor = successorOf(state, leader);
  const { id: from, term } = state;
  becomeFollower(state, term, none, "removed");
  // A voter that has the whole log need not wait for its election timer (thesis §3.10).
  if (successor === undefined) return;
  state.outbox.messages.push({ kind: "timeout-now", from, to: successor, term });
}

/** The voter that a retiring leader asks to campaign, if any will have its whole log by then. */
function successorOf(state: RaftState, { retirement, peers }: Leader): NodeId | undefined {
  const { lastIndex } = state.log;
  const voters = [...peers].filter(([id]) => isVoter(state.voters, id));
  const upToDate = voters.filter(([, { progress }]) => progress.matchIndex === lastIndex);
  // Under load, the last entries are still on their way to everybody, ahead of the request.
  const streamed = voters.filter(
    ([, { progress }]) => progress.kind === "replicate" && progress.nextIndex > lastIndex,
  );
  // A voter whose disk is still busy with the change has not applied it, and would refuse to campaign.
  const knows = ([id, peer]: readonly [NodeId, Peer]): boolean =>
    knowsOfRetirement(retirement?.toldRounds.get(id), peer);
  return (upToDate.find(knows) ?? upToDate[0] ?? streamed.find(knows))?.[0];
}

function knowsOfRetirement(toldRound: number | undefined, peer: Peer): boolean {
  return toldRound !== undefined && peer.confirmedRound >= toldRound;
}
