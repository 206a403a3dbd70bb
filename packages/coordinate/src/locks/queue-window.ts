import { at } from "@quorate/core";
import type { AbortSignalLike } from "@quorate/runtime";
import {
  type ByteString,
  type KeyValue,
  prefixRange,
  type RangeRequest,
  type RawPage,
} from "@quorate/store";
import { LazySignal } from "../front/lazy-signal.ts";
import { deletedError, type KeyClaim } from "./claim.ts";
import type { KeyClaims } from "./claims.ts";
import { backoff, changed } from "./waits.ts";

/** How many waiters at the head of a queue are checked for a process that is gone, besides its holders. */
const headCount = 16;

/** The keys with `prefix`, of which the oldest `holders` hold a lock. */
export interface Queue {
  readonly prefix: ByteString;
  readonly holders: number;
}

/** A claim that waits in a queue. */
export interface Waiter {
  readonly claim: KeyClaim;
  /** The key of the claim, and every older one, sorts before this. */
  readonly end: ByteString;
}

/** Reads the keys of a queue that are most likely to keep others waiting. */
export async function headOf(
  { connection }: KeyClaims,
  { prefix, holders }: Queue,
  signal: AbortSignalLike,
): Promise<readonly KeyValue[]> {
  const request = { limit: holders + headCount, ...prefixRange(prefix) };
  return (await connection.raw.range(request, { signal })).entries;
}

/**
 * The keys of a queue around one waiter, without a gap in their order of age. They are read once, and then a
 * watch removes those that are deleted. No key can come between them, since a new key is the youngest.
 *
 * The window has up to `2 * holders - 1` keys that are older than the waiter, and `holders - 1` that are younger.
 * So a semaphore is read again only after about `holders` deletes, and a plain lock watches only the key
 * just ahead. `docs/internals/store.md` shows why every free place is filled.
 */
export class QueueWindow {
  readonly #claims: KeyClaims;
  readonly #queue: Queue;
  readonly #first: Waiter;
  readonly #closing = new LazySignal();
  /** The keys that are left, oldest first. It is undefined until they have been read. */
  #entries: Map<ByteString, KeyValue> | undefined;
  /** Whether no key of the queue is older than those of the window. */
  #hasHead = false;

  constructor(claims: KeyClaims, queue: Queue, first: Waiter) {
    this.#claims = claims;
    this.#queue = queue;
    this.#first = first;
  }

  /** Whether fewer than `holders` keys are older than that of `claim`, or undefined if this window cannot tell. */
  admits(claim: KeyClaim): boolean | undefined {
    if (this.#entries === undefined) return claim === this.#first.claim ? false : undefined;
    if (!this.#entries.has(claim.key)) return undefined;
    let olderCount = 0;
    for (const { createRevision } of this.#entries.values()) {
      if (createRevision >= claim.revision) break;
      if (++olderCount >= this.#queue.holders) return false;
    }
    return this.#hasHead || undefined;
  }

  /**
   * Reads the keys, but none that are younger than `last`, and follows them until the window is closed or its
   * watch fails. From then on, the window can tell nothing. Calls `onChange` after the read and after each delete.
   * Rejects if the read does not find the first waiter's key, or if the store refuses a call for a lasting reason.
   */
  async follow(last: Waiter, onChange: (isFromRead: boolean) => void): Promise<void> {
    const { connection, reaper } = this.#claims;
    const { prefix, holders } = this.#queue;
    const { claim } = this.#first;
    const signal = this.#closing;
    const read = (upTo: Waiter, bounds: Partial<RangeRequest>): Promise<RawPage> => {
      const request: RangeRequest = {
        key: prefix,
        end: upTo.end,
        createRevisionMax: upTo.claim.revision,
        sortBy: "createRevision",
        ...bounds,
      };
      return connection
        .scope(signal)
        .retry(() => connection.raw.range(request, { signal }), backoff);
    };
    try {
      // Waiters that give up together open and close a window each, which must not cost a read each.
      await Promise.resolve();
      if (signal.aborted) return;
      const [older, younger] = await Promise.all([
        read(this.#first, { descending: true, limit: 2 * holders }),
        holders > 1 && last !== this.#first
          ? read(last, { createRevisionMin: claim.revision + 1, limit: holders - 1 })
          : undefined,
      ]);
      if (older.entries[0]?.key !== claim.key) throw deletedError();
      const found = [...older.entries.toReversed(), ...(younger?.entries ?? [])];
      const entries = new Map(found.map((entry) => [entry.key, entry]));
      this.#entries = entries;
      this.#hasHead = !older.more;
      onChange(true);
      if (signal.aborted) return;
      const keys = [...entries.keys()].toSorted();
      const span = { key: at(keys, 0), end: `${at(keys, keys.length - 1)}\0` };
      const from = Math.min(older.revision, (younger ?? older).revision) + 1;
      const following = changed(connection, signal, { from, only: "delete", ...span }, (change) => {
        if (entries.delete(change.entry.key)) onChange(false);
        return signal.aborted;
      });
      // The head of the queue is checked for ended processes too, since the waiters in between may
      // be on other machines and unable to see that.
      await reaper.during(following, async (until) => [
        ...entries.values(),
        ...(await headOf(this.#claims, this.#queue, until)),
      ]);
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      this.#entries = new Map();
    }
  }

  close(): void {
    this.#closing.abort(() => "over");
  }
}
