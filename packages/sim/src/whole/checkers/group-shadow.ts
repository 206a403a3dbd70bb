import {
  type ConfState,
  describeConfState,
  isMember,
  type LogIndex,
  membersOf,
  type NodeId,
  quorum,
  sameConfState,
} from "@quorate/core";
import { Violation } from "../../checking/checker.ts";

/** A configuration that a replica had applied at a certain index. */
interface Applied {
  readonly index: LogIndex;
  readonly confState: ConfState;
}

/**
 * The configurations of the group, as seen in its replicas: a single sequence for all of them (I15). A leader
 * applies each change before it proposes the next, so at least one replica shows each of them. A
 * configuration that differs from the previous one, and only appears after a later one, is therefore a
 * violation.
 */
export class GroupShadow {
  /** Ascending by index. Successive ones may be equal: a snapshot can show an index between two changes. */
  readonly #applied: Applied[];
  readonly #removed = new Set<NodeId>();
  /** For each node, the highest commit index that it has ever known. */
  readonly #commitIndexes = new Map<NodeId, LogIndex>();

  constructor(founders: ConfState) {
    this.#applied = [{ index: 0, confState: founders }];
  }

  /** The latest configuration that any replica has applied. */
  get newest(): ConfState {
    return this.at(Number.POSITIVE_INFINITY);
  }

  /** The entry that introduced it, or a later one that a snapshot covers. */
  get newestIndex(): LogIndex {
    return this.#applied.at(-1)?.index ?? 0;
  }

  /** The number of configurations that differ from the previous one. */
  get changeCount(): number {
    return this.#applied.filter(({ confState }, place) => {
      const before = this.#applied[place - 1];
      return before !== undefined && !sameConfState(before.confState, confState);
    }).length;
  }

  /** All configurations that were applied, in order. */
  get all(): readonly ConfState[] {
    return this.#applied.map(({ confState }) => confState);
  }

  /** All nodes that were ever removed, as reported by replicas that applied their removal. */
  get removed(): ReadonlySet<NodeId> {
    return this.#removed;
  }

  /** The configuration at `index`, as far as it is known. */
  at(index: LogIndex): ConfState {
    const found = this.#applied.findLast((other) => other.index <= index);
    return found?.confState ?? this.#applied[0]?.confState ?? raise();
  }

  /** `node` has `confState` at `index`, which is 0 for its initial configuration. */
  report(node: NodeId, index: LogIndex, confState: ConfState): void {
    // A joining node starts without members.
    if (index === 0 && membersOf(confState).length === 0) return;
    const place = this.#applied.findLastIndex((other) => other.index <= index);
    const before = this.#applied[place];
    const isNewest = place === this.#applied.length - 1;
    if (before !== undefined && sameConfState(before.confState, confState)) {
      if (isNewest && before.index < index) this.#applied.push({ index, confState });
      return;
    }
    if (before === undefined || before.index === index || !isNewest) {
      const known = before === undefined ? "nothing" : describeConfState(before.confState);
      throw new Violation(
        "I15",
        `node ${node} has ${describeConfState(confState)} as of ${index}, where ${known} was applied`,
      );
    }
    this.#applied.push({ index, confState });
  }

  /** `node` knows that the log is committed up to `index`. */
  reportCommit(node: NodeId, index: LogIndex): void {
    this.#commitIndexes.set(node, Math.max(index, this.#commitIndexes.get(node) ?? 0));
  }

  /**
   * Whether enough nodes know that `node` was removed, so that it is no longer needed: a majority of the
   * voters of the next configuration, or of a later one.
   */
  isNeedless(node: NodeId): boolean {
    const last = this.#applied.findLastIndex(({ confState }) => isMember(confState, node));
    const later = this.#applied.slice(last + 1);
    const [removal] = later;
    if (removal === undefined) return false;
    const knowing = [...this.#commitIndexes].filter(([, index]) => index >= removal.index);
    const nodes = new Set(knowing.map(([id]) => id));
    return later.some(({ confState }) => isQuorum(confState, nodes));
  }

  /** A replica applied a member table in which these nodes are removed. */
  reportRemoved(ids: readonly NodeId[]): void {
    for (const id of ids) this.#removed.add(id);
  }
}

/** Whether `nodes` could elect a leader in `confState`: they include a majority of each set of voters. */
export function isQuorum(confState: ConfState, nodes: ReadonlySet<NodeId>): boolean {
  return [confState.voters, confState.votersOutgoing].every((majority) => {
    const present = majority.filter((id) => nodes.has(id)).length;
    return majority.length === 0 || present >= quorum(majority.length);
  });
}

function raise(): never {
  throw new Error("there is a first configuration");
}
