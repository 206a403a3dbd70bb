// What `backUpGroup`, `restoreGroup` and the command use of a host. None of it is published.
import type { LogIndex, NodeId, Term } from "@quorate/core";
import type { CallOptions } from "@quorate/runtime";

/** The backup of one group, which is made when its file is read. */
export interface GroupBackup {
  /** The number of the shard, or 0 for a single group. */
  readonly shard: number;
  /**
   * Yields the bytes of a snapshot file that names its group, and has every write that was acknowledged before
   * the first chunk was asked for. Any host with a voting copy makes it. A reader that pauses for a minute
   * fails. `timeoutMs` limits the whole file, and is an hour by default.
   */
  file(options?: CallOptions): AsyncIterable<Uint8Array>;
}

/** A group, or a set of shards, that is to be restored. */
export interface RestoredName {
  readonly name: string;
  /** How many shards there are, or 0 for a single group. */
  readonly count: number;
  /** @default 3, or all hosts while there are fewer */
  readonly copies?: number | undefined;
  /** The hosts that were chosen for the group. They count only if all of them can take copies now. */
  readonly hosts?: readonly NodeId[] | undefined;
}

/** The state of one group, as its snapshot file describes it. */
export interface SavedState {
  readonly index: LogIndex;
  readonly term: Term;
  /** The length of the state in bytes, and its CRC-32C. */
  readonly contentBytes: number;
  readonly checksum: number;
  /**
   * Yields the state in chunks of at most 1 MiB, which the reader then owns. It is called at most once, and only
   * after the content of the state before this one has been read to its end.
   */
  content(): AsyncIterable<Uint8Array>;
}

/** Saves groups, and restores them. */
export interface HostBackups {
  /** The names of all groups and sets of shards, in the order of their creation. Needs a majority of the hosts. */
  names(options?: CallOptions): Promise<string[]>;
  /** Finds the name as `Host.replica` does, and returns its backups: one for a group, or one for each shard. */
  find(
    name: string,
    options?: CallOptions,
  ): Promise<{ readonly count: number; readonly backups: readonly GroupBackup[] }>;
  /**
   * Creates a name whose groups begin with `states`, and resolves with the hosts that hold copies, once all of
   * those run. No call reaches the groups before that, and after a failure or a crash the name is free again.
   * `timeoutMs` is an hour by default.
   *
   * Rejects with `group_exists`, with `unavailable` unless every host answers, with `unsupported_version` if one
   * is too old, with `corrupt`, or with the error of a copy. Only after an unknown outcome may a call have reached the groups.
   */
  restore(
    restored: RestoredName,
    states: readonly SavedState[],
    options?: CallOptions,
  ): Promise<NodeId[]>;
}
