import type { Revision } from "@quorate/store";
import type { Untyped } from "../front/entries.ts";

/**
 * A local copy of the keys that have a prefix, as they were at one revision. The keys of the map do
 * not include the prefix. The mirror follows the store by itself, and does not keep the process
 * alive.
 *
 * A key whose value cannot be decoded is left out, with a warning. Plain objects and arrays are
 * frozen, since all readers share them. A loop over the mirror sees a single revision, sorted by
 * key.
 *
 * The contents change between two reads only if you await something in between. A write through the
 * same store waits up to five seconds, within its timeout, until the mirror shows it. After that
 * time the write succeeds anyway, and `isCurrent` becomes false.
 *
 * While the keys exceed `bytesMax`, `get`, `has`, `size` and loops throw a `RaftError` with the code
 * `too_large`. In an outage they do not throw, and give the last values.
 */
export interface Mirror<Value = Untyped> extends ReadonlyMap<string, Value>, AsyncDisposable {
  /** The revision of the store that the mirror shows. */
  readonly revision: Revision;
  /**
   * Whether the mirror is known to have all writes up to ten seconds ago, and all writes that were
   * awaited through its own store. While this is false, the mirror tries to catch up. Reading this
   * property never throws.
   */
  readonly isCurrent: boolean;
  /**
   * Calls `listener` after each change, with the keys that have a different value or were deleted,
   * until the returned function is called. Several revisions may arrive in one call. Errors that
   * the listener throws go to the store's `onError`.
   *
   * A put of the same bytes does not count as a change.
   */
  onChange(listener: (keys: readonly string[]) => unknown): () => void;
  /**
   * Stops following the store. The mirror keeps the keys that it has. Closing the store has the
   * same effect.
   */
  close(): void;
}
