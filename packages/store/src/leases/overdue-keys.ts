import { expected, none, RaftError, type Term } from "@quorate/core";
import { Scope } from "@quorate/runtime";
import type { Group } from "../group/group.ts";
import { type Checkpoints, overdueMs } from "./checkpoints.ts";

/**
 * Keys whose time ran out while the group had no leader exist until the next leader has ended them. A write
 * that came first could revive one. So a member asks the leader, once in each term, to say when they are
 * gone.
 */
export class OverdueKeys {
  readonly #group: Group;
  readonly #checkpoints: Checkpoints;
  #askedIn: Term = none;

  constructor(group: Group, checkpoints: Checkpoints) {
    this.#group = group;
    this.#checkpoints = checkpoints;
  }

  get mayExist(): boolean {
    const { leader, term } = this.#group.node;
    return leader === none || term !== this.#askedIn;
  }

  /** Call this when the replica is replaced, since its terms may occur again. */
  reset(): void {
    this.#askedIn = none;
  }

  /** Waits for the leader's answer. A leader that is too old or too slow to give one is not asked again. */
  async untilGone(scope: Scope): Promise<void> {
    const group = this.#group;
    while (this.mayExist) {
      await group.catchUp(scope.left);
      const { leader, term } = group.node;
      if (leader === none) continue;
      const timeoutMs = Math.min(overdueMs, Math.ceil(scope.left.timeoutMs / 2));
      const asking = group.ask(leader, { kind: "overdue", ids: [] }, timeoutMs).catch(expected);
      const answer = await scope.wait("the leader", asking);
      this.#askedIn = term;
      // If the leader has been lost, this read ends in the next term.
      if (answer instanceof RaftError || answer[0] !== term) await group.catchUp(scope.left);
    }
  }

  /** Resolves with this member's answer to the question `overdue`. */
  async answer(): Promise<number[]> {
    const group = this.#group;
    await group.catchUp();
    await this.#checkpoints.untilCurrent(new Scope(group.clock));
    return [group.ledTerm];
  }
}
