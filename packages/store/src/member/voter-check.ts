import { expected, type NodeId, RaftError } from "@quorate/core";
import { voterRefusal } from "@quorate/runtime";
import type { Group } from "../group/group.ts";
import type { StoreMachine } from "../machine/machine.ts";

/**
 * The newest format that version 0.2.0 reads. That version says only which format it agrees to,
 * whereas later versions also say which format they can read.
 */
const formatUnsaid = 2;

/**
 * How long to wait for the first answer, in milliseconds. An answer is lost if its sender has not
 * yet connected back to this member.
 */
const answerMs = 250;

/**
 * Prevents a learner from becoming a voter until it has said that it can read the group's format.
 * An older version acknowledges entries before it stops at the entry that switches the format, and
 * by then a majority might depend on it.
 */
export class VoterCheck {
  readonly #group: Group;
  readonly #machine: StoreMachine;
  /**
   * What each learner has said on its current connection. `newest` is the newest format that the
   * learner can read, and is absent until it has answered.
   */
  readonly #peers = new Map<NodeId, { newest?: number; isAsked: boolean; waitMs: number }>();

  constructor(group: Group, machine: StoreMachine) {
    this.#group = group;
    this.#machine = machine;
  }

  /**
   * Implements `Companion.checkVoter`. Returns undefined if the learner may vote, "wait" until it
   * has answered, and an error if its version is too old.
   */
  check(id: NodeId): RaftError | "wait" | undefined {
    const { format } = this.#machine;
    if (format <= formatUnsaid) return undefined;
    const peer = this.#peers.getOrInsertComputed(id, () => ({ isAsked: false, waitMs: answerMs }));
    if (peer.newest !== undefined) {
      return peer.newest >= format ? undefined : voterRefusal(id, `format ${format}`, "Quorate");
    }
    if (peer.isAsked) return "wait";
    peer.isAsked = true;
    void this.#newestOf(id, peer.waitMs).then((newest) => {
      if (newest !== undefined) peer.newest = newest;
      peer.isAsked = false;
      peer.waitMs = Math.min(2 * peer.waitMs, this.#group.timeoutMs);
    });
    return "wait";
  }

  /**
   * Forgets the answer of `id`. Call this when the connection to it begins or ends, since the peer
   * may then be another process.
   */
  forget(id: NodeId): void {
    this.#peers.delete(id);
  }

  /** Forgets the nodes that are no longer learners. Call this when the members have changed. */
  onMembers(): void {
    const { learners } = this.#group.node.confState;
    for (const id of this.#peers.keys()) if (!learners.includes(id)) this.#peers.delete(id);
  }

  async #newestOf(id: NodeId, waitMs: number): Promise<number | undefined> {
    // Yield first, so that the question is not sent from inside an event of the replica.
    await Promise.resolve();
    const answer = await this.#group.ask(id, { kind: "format", ids: [] }, waitMs).catch(expected);
    if (!(answer instanceof RaftError)) return answer[1] ?? formatUnsaid;
    // A bare state machine of an older release does not understand the question, but can read every format of its version.
    return answer.code === "unknown_message" ? Number.POSITIVE_INFINITY : undefined;
  }
}
