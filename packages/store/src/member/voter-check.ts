import { type NodeId, RaftError } from "@quorate/core";
import { voterRefusal } from "@quorate/runtime";
import type { Group } from "../group/group.ts";
import type { StoreMachine } from "../machine/machine.ts";
import { formatUnsaid, PeerFormats } from "../group/peer-formats.ts";

/** How long to wait for the first answer, in milliseconds. */
const answerMs = 250;

/**
 * Prevents a learner from becoming a voter until it has said that it can read the group's format.
 * An older version acknowledges entries before it stops at the entry that switches the format, and
 * by then a majority might depend on it.
 */
export class VoterCheck {
  readonly #group: Group;
  readonly #machine: StoreMachine;
  readonly #formats: PeerFormats;
  /**
   * What each learner has said on its current connection. `newest` is the newest format that the
   * learner can read, and is absent until it has answered.
   */
  readonly #peers = new Map<NodeId, { newest?: number; isAsked: boolean }>();

  constructor(group: Group, machine: StoreMachine) {
    this.#group = group;
    this.#machine = machine;
    this.#formats = new PeerFormats(group, answerMs);
  }

  /**
   * Implements `InnerCompanion.checkVoter`. Returns undefined if the learner may vote, "wait" until it
   * has answered, and an error if its version is too old.
   */
  check(id: NodeId): RaftError | "wait" | undefined {
    const { format } = this.#machine;
    if (format <= formatUnsaid) return undefined;
    const peer = this.#peers.getOrInsertComputed(id, () => ({ isAsked: false }));
    if (peer.newest !== undefined) {
      return peer.newest >= format ? undefined : voterRefusal(id, `format ${format}`, "Quorate");
    }
    if (peer.isAsked) return "wait";
    peer.isAsked = true;
    void this.#newestOf(id).then((newest) => {
      if (newest !== undefined) peer.newest = newest;
      peer.isAsked = false;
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

  async #newestOf(id: NodeId): Promise<number | undefined> {
    // Yield first, so that the question is not sent from inside an event of the replica.
    await Promise.resolve();
    const answer = await this.#formats.ask(id);
    if (!(answer instanceof RaftError)) return answer.readable;
    // A bare state machine of an older release does not understand the question, but can read every format of its version.
    return answer.code === "unknown_message" ? Number.POSITIVE_INFINITY : undefined;
  }
}
