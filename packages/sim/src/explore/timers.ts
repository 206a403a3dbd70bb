import { type Message, none, type RaftNode, type Status } from "@quorate/core";
import { isMajority } from "../checkers/majority.ts";
import { Violation } from "../checking/checker.ts";
import { altered, type ModelNode } from "./model-node.ts";

// A state has no clock. Each step that reads a timer sets that timer first, so what the timers showed before
// cannot matter. These functions return the node after such a step, and leave their argument as it was.

/** A leader's heartbeat is due, and its quorum check is not. */
export function afterHeartbeat(leader: ModelNode): RaftNode {
  const raft = altered(leader, ({ options }) => ({
    electionElapsedTicks: 0,
    heartbeatElapsedTicks: options.heartbeatTicks,
  }));
  raft.tick();
  return raft;
}

/** The election timer of a node that does not lead expires. */
export function afterTimeout(node: ModelNode): RaftNode {
  // Without a backoff, the tick cannot lengthen the timeout.
  const raft = altered(node, (image) => ({
    electionElapsedTicks: image.electionTimeoutTicks,
    backoff: undefined,
  }));
  raft.tick();
  return raft;
}

/** Whether a leader needs others for a majority, so that its quorum check can fail. */
export function needsOthers({ id, confState }: Status): boolean {
  return !isMajority(confState, (voter) => voter === id);
}

/** A leader that `needsOthers` has heard from nobody since its last quorum check, and must step down. */
export function afterLostQuorum(leader: ModelNode): RaftNode {
  const raft = altered(leader, ({ role, options }) => {
    if (role.kind === "leader") for (const peer of role.peers.values()) peer.recentlyActive = false;
    return { role, electionElapsedTicks: options.electionTimeoutTicks };
  });
  raft.tick();
  if (raft.role !== "leader") return raft;
  throw new Violation("contract", `node ${raft.id} has heard from nobody, and still leads`);
}

/** Whether `message` asks for a vote that a node must ignore while it hears its leader (thesis §4.2.3). */
export function challengesLeader({ leader, term }: Status, message: Message): boolean {
  const asks =
    message.kind === "pre-vote" || (message.kind === "request-vote" && message.transfer !== true);
  return asks && leader !== none && message.term > term;
}

/**
 * Checks that a node which has just heard from its leader, or leads, ignores a request that
 * `challengesLeader`. That outcome equals the loss of the request, and needs no state of its own. So the
 * search goes on with the other case, which this returns: a follower whose leader has been silent.
 */
export function afterIgnoring(node: ModelNode, request: Message): RaftNode {
  const raft = altered(node, () => ({ electionElapsedTicks: 0 }));
  const before = raft.fingerprint();
  raft.step(request);
  if (raft.fingerprint() !== before) {
    throw new Violation(
      "contract",
      `node ${raft.id} hears a leader, and reacts to a ${request.kind}`,
    );
  }
  if (raft.role === "leader") return raft;
  return altered(raft, ({ options }) => ({ electionElapsedTicks: options.electionTimeoutTicks }));
}
