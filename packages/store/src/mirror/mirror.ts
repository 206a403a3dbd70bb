import type { Untyped } from "../front/entries.ts";
import type { Disposes } from "../front/platform.ts";
import type { Revision } from "../model/keys.ts";

/**
 * The keys with a prefix, without that prefix, as they were at one revision. It follows the store by itself,
 * and does not keep the process alive. A key whose value cannot be decoded is left out, with a warning. Plain
 * objects and arrays are frozen, since all readers share them. A loop sees one revision, sorted by key.
 */
export interface Mirror<Value = Untyped> extends ReadonlyMap<string, Value>, Disposes {
  /** The revision of the store that it shows. */
  readonly revision: Revision;
  /**
   * Whether it is known to have all writes up to ten seconds ago, and all that were awaited through its own
   * store. If not, it keeps the keys that it has, and tries to catch up.
   */
  readonly isCurrent: boolean;
  /**
   * Calls `listener` after each change, with the keys whose values are new or gone, until the returned
   * function is called. Several revisions may come as one. What it throws goes to the store's `onError`.
   */
  onChange(listener: (keys: readonly string[]) => unknown): () => void;
  /** Stops following the store, and keeps the keys that it has. So does closing the store. */
  close(): void;
}
