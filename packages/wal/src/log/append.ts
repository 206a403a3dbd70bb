import type { Entry, EntryId, HardState, RaftError } from "@quorate/core";

/** What one append makes durable. */
export interface Append {
  /** Entries to append, in order. They replace all that the log holds from the first one's index on. */
  readonly entries: readonly Entry[];
  /** The new hard state, or undefined if it did not change. */
  readonly hardState: HardState | undefined;
  /**
   * If set, the log starts afresh after this entry, whatever it held: a snapshot replaces
   * everything up to the entry, and `entries` follow it. That snapshot must already be stored. The
   * commit index must not be beyond this entry, and is raised to it.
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
   * Whether to take as little space as possible, if the append needs a new segment: the rest of a disk that
   * is almost full is for the snapshot that lets the log shrink.
   *
   * @default false
   */
  readonly makesDo?: boolean;
  /**
   * Called when there is no space to write into an existing segment, because the segment is sparse
   * or the file system copies on write (see `Reserve.spareBytes`). The write is repeated when the
   * promise resolves. If it rejects, the log has failed for good.
   *
   * @default the log fails at once
   */
  readonly untilRoom?: () => Promise<void>;
  /**
   * Called when the segment for the append could not be created because of an error that may pass. The
   * append tries again when the promise resolves, and rejects if it rejects.
   *
   * @default the append rejects with that error
   * @internal
   */
  readonly untilRetry?: (error: RaftError) => Promise<void>;
}
