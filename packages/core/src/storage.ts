import { confStateOf } from "./conf-state.ts";
import { type Entry, type EntryId, origin } from "./entry.ts";
import { type HardState, initialHardState } from "./hard-state.ts";
import { type NodeId, none } from "./ids.ts";
import type { Outline } from "./outline.ts";
import type { Snapshot } from "./snapshot.ts";

/** What a node starts from: everything that was durable when it last stopped. A plain value. */
export interface Storage {
  readonly hardState: HardState;
  /**
   * The newest durable snapshot, from which the state machine was restored; `joiningSnapshot` has the
   * same effect as the option `join`. Its configuration takes precedence over the constructor's
   * `peers`. Undefined only if the log is complete and the group began with those peers.
   */
  readonly snapshot?: Snapshot | undefined;
  /**
   * The entry just before `entries`: `origin` if the log is complete, and never beyond the
   * snapshot's. Entries between `base` and the snapshot are kept for followers that are behind.
   */
  readonly base: EntryId;
  /**
   * The log after `base`, without holes. The node takes ownership of the entries, and never
   * modifies them.
   */
  readonly entries: readonly Entry[];
  /**
   * How far the log may have reached, if its last write was dropped and the disk cannot tell whether that
   * write had been acknowledged. The term is that of the write's hard state. The node starts in a later
   * term, and votes as if it still had those entries, until it has caught up or knows that nobody has them.
   *
   * @internal
   */
  readonly doubted?: EntryId;
  /**
   * The committed entries between `base` and `entries`, if they were left on the disk. The node starts as
   * if it had evicted them. It is never empty.
   *
   * @internal
   */
  readonly outline?: Outline;
}

/** The storage of a node that has never run. */
export const emptyStorage: Storage = { hardState: initialHardState, base: origin, entries: [] };

/**
 * The storage of a founder of a group that nodes of other implementations can join. A snapshot of
 * the state before all commands takes the place of the first entry and names `voters`, so that
 * whoever joins later learns them from the leader (thesis §4.4). All founders must start from it.
 */
export function foundingStorage(voters: Iterable<NodeId>): Storage {
  const first = { term: 1, index: 1 };
  return {
    hardState: { term: first.term, vote: none, commitIndex: first.index },
    snapshot: { ...first, confState: confStateOf(voters) },
    base: first,
    entries: [],
  };
}
