import type { Entry, EntryId, HardState } from "@quorate/core";

/** What one append makes durable. */
export interface Append {
  /** Entries to append, in order. They replace all that the log holds from the first one's index on. */
  readonly entries: readonly Entry[];
  /** The new hard state, or undefined if it did not change. */
  readonly hardState: HardState | undefined;
  /**
   * If set, the log starts afresh after this entry, whatever it held: a snapshot replaces
   * everything up to it, and `entries` follow it. That snapshot must be stored already. The commit
   * index was at most at this entry, and reaches it from now on.
   */
  readonly reset?: EntryId | undefined;
  /**
   * The records of `entries`, in chunks, if the caller has them: exactly what would be written for them.
   * @internal
   */
  readonly records?: readonly Uint8Array[] | undefined;
}

/** How to append. */
export interface AppendOptions {
  /**
   * Whether the append must be durable when it resolves. `false` is only for a new commit index, with the
   * term and vote unchanged: it is kept in memory, and becomes durable with the next append.
   *
   * @default true
   */
  readonly sync?: boolean;
  /**
   * Whether to take as little room as possible, if the append needs a new segment: the rest of a disk that
   * is almost full is for the snapshot that lets the log shrink.
   *
   * @default false
   */
  readonly makesDo?: boolean;
  /**
   * Called when there is no room to write into a segment that exists: it is sparse, or see
   * `Reserve.spareBytes`. The write is repeated when this resolves. If it rejects, the log is dead.
   *
   * @default the log is dead at once
   */
  readonly untilRoom?: () => Promise<void>;
}
