import { none, type Term } from "@quorate/core";
import type { Group } from "../group/group.ts";

/** What a member must know of its own term as the leader before it judges the age of leases. */
export class Leadership {
  /** The term in which this member leads, or `none`. */
  term: Term = none;
  /** When this member began to lead. No earlier leader renewed a lease after that time. */
  since = 0;
  /** The last term for which `catchUp` has finished. */
  caughtUpIn: Term = none;
  readonly #group: Group;
  readonly #untilBumped: () => Promise<void>;

  constructor(group: Group, untilBumped: () => Promise<void>) {
    this.#group = group;
    this.#untilBumped = untilBumped;
  }

  /** Call this when the role may have changed. Returns whether `term` has. */
  observe(): boolean {
    const { ledTerm, clock } = this.#group;
    if (ledTerm === this.term) return false;
    this.term = ledTerm;
    this.since = clock.now();
    // The same term number may occur again after this member has joined a group of another origin.
    this.caughtUpIn = none;
    return true;
  }

  /**
   * Waits until this leader has applied any bump, and all that earlier leaders had committed. Its
   * configuration and checkpoints are then as new as theirs, and no snapshot is about to replace the timings.
   */
  async catchUp(term: Term): Promise<void> {
    await this.#untilBumped();
    await this.#group.catchUp();
    this.caughtUpIn = term;
  }
}
