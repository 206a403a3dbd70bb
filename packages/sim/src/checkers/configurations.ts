import {
  assert,
  type ConfState,
  decodeConfChange,
  type Entry,
  type LogIndex,
  type NodeId,
  type Status,
} from "@quorate/core";

/** A configuration, and the entry that introduced it. */
export interface Configured {
  readonly index: LogIndex;
  readonly confState: ConfState;
}

/** The successive configurations that the committed entries define. */
export class Configurations {
  readonly #changes: Configured[] = [];
  /** The initial configuration of each node: that of the founders, or none. */
  readonly #starts = new Map<NodeId, ConfState>();
  /** The last entry that is known to be committed. */
  #committedIndex: LogIndex = 0;

  /** A node starts. If it is for the first time, its configuration is recorded as the initial one. */
  begin({ id, confState, confIndex }: Status): void {
    if (confIndex === 0 && !this.#starts.has(id)) this.#starts.set(id, confState);
  }

  /**
   * A checker learns that a commit index has moved. Returns the changes that are newly known to be committed.
   */
  committed(
    { commitIndex }: Status,
    log: readonly Entry[],
    after: LogIndex,
  ): readonly Configured[] {
    const entries = log.slice(Math.max(after, this.#committedIndex), commitIndex);
    this.#committedIndex = entries.at(-1)?.index ?? this.#committedIndex;
    const changes = entries.filter(({ kind }) => kind === "conf-change").map(configuredBy);
    this.#changes.push(...changes);
    return changes;
  }

  /**
   * The configuration that `node` has at `index`, which is the index of a change, or of a snapshot before all
   * changes; at 0, it is the initial one.
   */
  at(index: LogIndex, node: NodeId): ConfState {
    const change = this.#changes.findLast((other) => other.index <= index);
    const start = index === 0 ? this.#starts.get(node) : this.founding;
    const confState = change?.confState ?? start;
    assert(confState !== undefined, "a node that acts has started");
    return confState;
  }

  /** The index of the last change up to `index`, or 0. */
  lastIndexAt(index: LogIndex): LogIndex {
    return this.#changes.findLast((other) => other.index <= index)?.index ?? 0;
  }

  /** The last change before `index`; undefined if there is none. */
  before(index: LogIndex): Configured | undefined {
    return this.#changes.findLast((other) => other.index < index);
  }

  /** The initial configuration of the founders. */
  get founding(): ConfState | undefined {
    return [...this.#starts.values()].find(({ voters }) => voters.length > 0);
  }
}

function configuredBy({ index, data }: Entry): Configured {
  const { result: confState } = decodeConfChange(data);
  assert(confState !== undefined, "every change says what it leads to");
  return { index, confState };
}
