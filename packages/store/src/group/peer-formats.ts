import { expected, type NodeId, RaftError } from "@quorate/core";
import type { Group } from "./group.ts";

/** What a member says of the store's formats. */
export interface PeerFormat {
  /** The newest format that it agrees to. */
  readonly agreed: number;
  /** The newest format that it can read. */
  readonly readable: number;
}

/** The newest format that version 0.2.0 reads. That version says only which format it agrees to. */
export const formatUnsaid = 2;

/**
 * Asks members for their formats. An answer is lost if its sender has not yet connected back to this member, so
 * the wait for one is short at first, and doubles whenever one is missed.
 */
export class PeerFormats {
  readonly #group: Group;
  #waitMs: number;

  constructor(group: Group, firstWaitMs: number) {
    this.#group = group;
    this.#waitMs = firstWaitMs;
  }

  /** Resolves with the answer of `id`, or with why there is none. A bare state machine gives `unknown_message`. */
  async ask(id: NodeId): Promise<PeerFormat | RaftError> {
    const waitMs = Math.min(this.#waitMs, this.#group.timeoutMs);
    const answer = await this.#group.ask(id, { kind: "format", ids: [] }, waitMs).catch(expected);
    if (!(answer instanceof RaftError)) {
      return { agreed: answer[0] ?? 0, readable: answer[1] ?? formatUnsaid };
    }
    if (answer.code === "deadline_exceeded") this.#waitMs = 2 * waitMs;
    return answer;
  }
}
