import { at, type Entry, type LogIndex, type RaftNode } from "@quorate/core";
import { Violation } from "./checker.ts";

/** How a log changed: what was removed from its end, and where the added entries start. */
export interface LogChange {
  readonly removed: readonly Entry[];
  readonly keptIndex: LogIndex;
}

/**
 * A copy of a node's log that still has the entries which the node compacted. An update costs only as much as
 * has changed: a log changes only at its end, and entries are immutable objects, so everything before the
 * last entry that is the same object in both is also the same. What a snapshot covers is what was committed.
 */
export class LogShadow {
  readonly #entries: Entry[] = [];

  /** The log; the entry with index i is at offset i - 1. */
  get entries(): readonly Entry[] {
    return this.#entries;
  }

  /**
   * Updates the copy. `firstIndex` is where the node's log starts; `committed` is everything that was
   * committed anywhere. Returns undefined if nothing changed.
   */
  update(node: RaftNode, firstIndex: LogIndex, committed: readonly Entry[]): LogChange | undefined {
    const entries = this.#entries;
    const last = node.lastIndex;
    const base = firstIndex - 1;
    let kept = Math.min(last, entries.length);
    while (kept > base && !stillHas(node, at(entries, kept - 1))) kept -= 1;
    // In the compacted part, everything before an equal entry is equal, too (§5.3).
    while (kept <= base && kept > 0 && committed[kept - 1]?.term !== entries[kept - 1]?.term) {
      kept -= 1;
    }
    if (kept === last && kept === entries.length) return undefined;
    const removed = entries.splice(kept);
    this.#fill(node, base, committed);
    return { removed, keptIndex: kept };
  }

  /** Starts again, with a node that was just created. */
  reset(node: RaftNode, firstIndex: LogIndex, committed: readonly Entry[]): void {
    this.#entries.length = 0;
    this.#fill(node, firstIndex - 1, committed);
  }

  #fill(node: RaftNode, base: LogIndex, committed: readonly Entry[]): void {
    const entries = this.#entries;
    if (base > committed.length) {
      throw new Violation(
        "I14",
        `node ${node.id} has a snapshot in the place of entry ${base}, which nobody committed`,
      );
    }
    for (let index = entries.length + 1; index <= base; index++) {
      entries.push(at(committed, index - 1));
    }
    const from = entries.length + 1;
    if (from <= node.lastIndex) entries.push(...node.entries(from, node.lastIndex));
  }
}

/** Whether the log of `node` has this very entry. One that is applied may have become an equal object. */
function stillHas(node: RaftNode, entry: Entry): boolean {
  const own = at(node.entries(entry.index, entry.index), 0);
  if (own === entry) return true;
  if (entry.index > node.appliedIndex || own.term !== entry.term || own.kind !== entry.kind) {
    return false;
  }
  return (
    own.data.length === entry.data.length &&
    own.data.every((byte, offset) => byte === entry.data[offset])
  );
}
