import { isMember, type LogIndex, type NodeId, sameConfState } from "@quorate/core";
import { Violation } from "../../../checking/checker.ts";
import { type GroupShadow, isQuorum } from "../../checkers/group-shadow.ts";
import type { Step } from "../model/reference-store.ts";

/**
 * I21: the format is switched only when the members agree, and none of its commands comes earlier. Only
 * founders are checked: whoever joins may do so after the others were asked.
 */
export class FormatChecker {
  /** The nodes that have run without `formatMax` before the switch. None of them goes back. */
  readonly #willing = new Set<NodeId>();
  readonly #exemptNodes = new Set<NodeId>();
  readonly #heldFormat: number;
  #switchIndex: LogIndex | undefined;

  /** The switch that needs everybody's consent is the one beyond `heldFormat`. */
  constructor(heldFormat: number = 1) {
    this.#heldFormat = heldFormat;
  }

  /** A process that agrees to the new format has started. */
  agrees(node: NodeId): void {
    if (this.#switchIndex === undefined) this.#willing.add(node);
  }

  /** A leader could not reach a node that has no keys to lose: it has never been there, or there are none. */
  exempt(node: NodeId): void {
    if (this.#switchIndex === undefined) this.#exemptNodes.add(node);
  }

  /** The reference store has a new step. */
  stepped({ command: { kind }, format, index, before, state }: Step): void {
    if (kind !== "upgrade" && format > before.format) {
      throw new Violation("I21", `the log has a ${kind} at ${index}, in format ${before.format}`);
    }
    if (state.format > this.#heldFormat) this.#switchIndex ??= index;
  }

  /** The run is over, so the members at each index are known. */
  finish(group: GroupShadow): void {
    const index = this.#switchIndex;
    if (index === undefined) return;
    const [first, then] = [group.at(0), group.at(index)];
    const hasMajority = !sameConfState(first, then) || isQuorum(then, this.#willing);
    const node = first.voters.find((id) => {
      return (
        isMember(then, id) && !this.#willing.has(id) && !(hasMajority && this.#exemptNodes.has(id))
      );
    });
    if (node === undefined) return;
    throw new Violation(
      "I21",
      `the format is switched at ${index}, and node ${node} has not agreed`,
    );
  }
}
