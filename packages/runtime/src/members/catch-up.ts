import type { LogIndex, NodeId } from "@quorate/core";

/** The maximum number of rounds in which a new member can catch up. */
export const catchUpRoundCountMax = 10;

/** What the leader currently knows. */
export interface CatchUpLook {
  /** The last entry of its log. */
  readonly lastIndex: LogIndex;
  /** The index up to which a learner is known to have the log. */
  readonly matchIndexOf: (id: NodeId) => LogIndex;
  /** Whether a learner was recently heard from. */
  readonly hears: (id: NodeId) => boolean;
  /** The current time, in milliseconds. */
  readonly now: number;
}

/** The state of catching up. */
export type CatchUpState = "going-on" | "done" | "failed";

/**
 * Waits until learners have nearly caught up with the end of the log, in rounds (thesis §4.2.1): each round
 * lasts until they have everything that was in the log when it started. Once a round takes less than an
 * election timeout, so little is missing that giving them a vote does not hold up commits. If none of
 * `catchUpRoundCountMax` rounds is that short, the log grows faster than they can follow. A round does not
 * end while one of them is silent: if nothing is being written, even a learner that is gone has the whole
 * log.
 */
export class CatchUp {
  readonly ids: readonly NodeId[];
  readonly #roundMsMax: number;
  #round = 1;
  #roundEnd: LogIndex;
  #roundBeganAt: number;
  /** When all nodes in `ids` were last known to be heard from. */
  #heardAt: number;
  #state: CatchUpState = "going-on";

  constructor(ids: readonly NodeId[], roundMsMax: number, { lastIndex, now }: CatchUpLook) {
    this.ids = ids;
    this.#roundMsMax = roundMsMax;
    this.#roundEnd = lastIndex;
    this.#roundBeganAt = now;
    this.#heardAt = now;
  }

  /** Updates the state with what is known now. Once it is done or failed, it stays that way. */
  look(known: CatchUpLook): CatchUpState {
    if (this.#state !== "going-on") return this.#state;
    if (!this.ids.every(known.hears)) return this.#state;
    this.#heardAt = known.now;
    if (this.#slowest(known).matchIndex < this.#roundEnd) return this.#state;
    if (known.now - this.#roundBeganAt < this.#roundMsMax) {
      this.#state = "done";
    } else if (this.#round >= catchUpRoundCountMax) {
      this.#state = "failed";
    } else {
      this.#round += 1;
      this.#roundEnd = known.lastIndex;
      this.#roundBeganAt = known.now;
    }
    return this.#state;
  }

  /**
   * Whether one of them has been silent at `now` for as long as a round may take: nobody knows whether it
   * will ever catch up.
   */
  isStalled(now: number): boolean {
    return now - this.#heardAt >= this.#roundMsMax;
  }

  /** The progress, as text for people. */
  describe(known: CatchUpLook): string {
    const { id, matchIndex } = this.#slowest(known);
    const round = `in round ${this.#round} of ${catchUpRoundCountMax}`;
    const silent = this.ids.find((learner) => !known.hears(learner));
    const silence = silent === undefined ? "" : `, and node ${silent} is silent`;
    return `${round} node ${id} has entry ${matchIndex} of ${known.lastIndex}${silence}`;
  }

  #slowest({ matchIndexOf }: CatchUpLook): { id: NodeId; matchIndex: LogIndex } {
    let slowest = { id: 0, matchIndex: Number.POSITIVE_INFINITY };
    for (const id of this.ids) {
      const matchIndex = matchIndexOf(id);
      if (matchIndex < slowest.matchIndex) slowest = { id, matchIndex };
    }
    return slowest;
  }
}
