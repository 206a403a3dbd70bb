import { expected, type NodeId, none, RaftError, type Term } from "@quorate/core";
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
  /** The last term whose leader was asked, and until when writes wait for its answer. */
  #wait: { readonly term: Term; endAt: number } | undefined;

  constructor(group: Group, checkpoints: Checkpoints) {
    this.#group = group;
    this.#checkpoints = checkpoints;
  }

  get mayExist(): boolean {
    const { leader, term } = this.#group.node;
    return (
      leader === none || term !== this.#wait?.term || this.#group.clock.now() < this.#wait.endAt
    );
  }

  /** Call this when the replica is replaced, since its terms may occur again. */
  reset(): void {
    this.#wait = undefined;
  }

  /** Waits for a leader, and for its answer: in half of the time left, and for `overdueMs` in each term. */
  async untilGone(scope: Scope): Promise<void> {
    const group = this.#group;
    while (this.mayExist) {
      const refusal = group.diskRefusal();
      if (refusal !== undefined) throw refusal;
      const { leader, term } = group.node;
      if (leader !== none && (await this.#ask(leader, term, scope))) continue;
      // If the leader has been lost, this read ends in the next term.
      await group.catchUp(scope.left);
      if (leader !== none && group.node.term === term) return;
    }
  }

  /** Resolves with whether `leader` has confirmed that the keys are gone, or is too old for the question. */
  async #ask(leader: NodeId, term: Term, scope: Scope): Promise<boolean> {
    const group = this.#group;
    const now = group.clock.now();
    if (this.#wait?.term !== term) this.#wait = { term, endAt: now + overdueMs };
    const wait = this.#wait;
    const timeoutMs = Math.max(1, Math.ceil(Math.min(wait.endAt - now, scope.left.timeoutMs / 2)));
    const asking = group.ask(leader, { kind: "overdue", ids: [] }, timeoutMs).catch(expected);
    const answer = await scope.wait("the leader", asking);
    const isFinal = answer instanceof RaftError ? answer.code === "malformed" : answer[0] === term;
    if (isFinal) wait.endAt = -Infinity;
    return isFinal;
  }

  /** Resolves with this member's answer to the question `overdue`. */
  async answer(): Promise<number[]> {
    const group = this.#group;
    await group.catchUp();
    await this.#checkpoints.untilCurrent(new Scope(group.clock));
    return [group.ledTerm];
  }
}
