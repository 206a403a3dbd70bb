import { type LogIndex, none, type RaftNode } from "@quorate/core";
import type { Clock } from "../api/ports.ts";

/** What a commit notifier may ask of the loop. */
export interface CommitNotifierHost {
  wake(): void;
  resume(work: () => void): void;
}

/**
 * Tells followers of a commit that no further entry follows, so that they need not wait for a heartbeat. It
 * gives the proposers one turn first: if they go on, their appends carry the news at no cost.
 */
export class CommitNotifier {
  readonly #node: RaftNode;
  readonly #clock: Clock;
  readonly #host: CommitNotifierHost;
  #index: LogIndex = none;

  constructor(node: RaftNode, clock: Clock, host: CommitNotifierHost) {
    this.#node = node;
    this.#clock = clock;
    this.#host = host;
  }

  /** Call this when entries were applied. */
  onApplied(): void {
    const node = this.#node;
    const index = node.commitIndex;
    if (node.role !== "leader" || index !== node.lastIndex || index === this.#index) return;
    this.#index = index;
    this.#clock.defer(() => {
      if (node.lastIndex !== index) return;
      this.#host.resume(() => node.announceCommit());
      this.#host.wake();
    });
  }
}
