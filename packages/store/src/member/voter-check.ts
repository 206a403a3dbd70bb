import { expected, type NodeId, RaftError } from "@quorate/core";
import { voterRefusal } from "@quorate/runtime";
import type { Group } from "../group/group.ts";
import type { StoreMachine } from "../machine/machine.ts";

/** What 0.2.0 reads. It says only which format it agrees to, and later versions also which they read. */
const formatUnsaid = 2;

/** How long to wait for an answer at first, in milliseconds. One is lost while its sender connects back. */
const answerMs = 250;

/**
 * Keeps a learner from becoming a voter until it has said that it reads the group's format. An older version
 * acknowledges the log before it stops at the switch, and a majority might by then depend on it.
 */
export class VoterCheck {
  readonly #group: Group;
  readonly #machine: StoreMachine;
  /** For each learner, on its present connection: the newest format that it reads, once it has said so. */
  readonly #peers = new Map<NodeId, { newest?: number; isAsked: boolean; waitMs: number }>();

  constructor(group: Group, machine: StoreMachine) {
    this.#group = group;
    this.#machine = machine;
  }

  /** See `checkVoter` of a companion. */
  check(id: NodeId): RaftError | "wait" | undefined {
    const { format } = this.#machine;
    if (format <= formatUnsaid) return undefined;
    const peer = this.#peers.get(id) ?? { isAsked: false, waitMs: answerMs };
    this.#peers.set(id, peer);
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

  /** The connection to `id` has begun or ended, so it may be another process. */
  forget(id: NodeId): void {
    this.#peers.delete(id);
  }

  /** The members have changed. */
  onMembers(): void {
    const { learners } = this.#group.node.confState;
    for (const id of this.#peers.keys()) if (!learners.includes(id)) this.#peers.delete(id);
  }

  async #newestOf(id: NodeId, waitMs: number): Promise<number | undefined> {
    // Not from within the event of the replica.
    await Promise.resolve();
    const answer = await this.#group.ask(id, { kind: "format", ids: [] }, waitMs).catch(expected);
    if (!(answer instanceof RaftError)) return answer[1] ?? formatUnsaid;
    // A `KvStore` cannot be asked, but reads every format of its version.
    return answer.code === "unknown_message" ? Number.POSITIVE_INFINITY : undefined;
  }
}
