import { ignoreError } from "@quorate/core";
import type { RawPage, Revision, ScanRequest, StoreReadOptions } from "@quorate/store";
import { checkFields, type Fields, invalid, readFields } from "./checks.ts";
import type { Connection } from "./connection.ts";
import type { Entries, StoreEntry, Untyped } from "./entries.ts";
import { type KeySelection, rangeOf, type StoreKey } from "./keys.ts";

/** Options of `get` and `count`. */
export interface StoreGetOptions extends StoreReadOptions {
  /**
   * Reads the store as it was at this revision. The call rejects with `compacted` if the revision
   * is no longer kept, and with `future_revision` if the store has not reached it.
   *
   * @default the current revision
   */
  readonly revision?: Revision | undefined;
}

/** The options that limit and order a list of keys. */
export interface ListShape {
  /** The maximum number of keys to list, at least 1. @default all keys */
  readonly limit?: number | undefined;
  /** Lists the keys in descending order, beginning with the last. */
  readonly descending?: boolean | undefined;
}

/** Options of `list`. The timeout applies separately to each page that is fetched. */
export interface StoreListOptions extends StoreGetOptions, ListShape {
  /** Lists only the keys, and leaves every `value` undefined. */
  readonly keysOnly?: boolean | undefined;
}

/**
 * A list of keys as they were at one revision, in the order of their bytes. Reading the listing
 * again gives the same keys.
 */
export interface Listing<Value = Untyped> extends AsyncIterable<StoreEntry<Value>> {
  /**
   * The revision at which the keys are listed. Pass it as `afterRevision` to a watch to see all
   * later changes. Throws if reading has not begun yet.
   */
  readonly revision: Revision;
  toArray(): Promise<StoreEntry<Value>[]>;
}

/** The fields of a `ListShape`. */
export const shapeFields: Fields = { limit: "positive", descending: "boolean" };
const listFields: Fields = { ...shapeFields, keysOnly: "boolean", ...readFields };

/** A listing that fetches pages as they are needed. */
export class PagedListing implements Listing<unknown> {
  readonly #connection: Connection;
  readonly #entries: Entries;
  readonly #request: ScanRequest;
  readonly #options: StoreListOptions;
  #revision: Revision | undefined;

  /** Throws `invalid_argument`. */
  constructor(
    connection: Connection,
    entries: Entries,
    keys: StoreKey | KeySelection,
    options: StoreListOptions,
  ) {
    checkFields("the options of list", options, listFields);
    const { limit, descending, keysOnly, revision, ...rest } = options;
    this.#connection = connection;
    this.#entries = entries;
    this.#request = { ...rangeOf(entries.platform, keys, "prefix"), limit, descending, keysOnly };
    this.#options = rest;
    this.#revision = revision;
  }

  get revision(): Revision {
    if (this.#revision !== undefined) return this.#revision;
    throw invalid("a list has no revision until it is read: use for await or toArray() first");
  }

  toArray(): Promise<StoreEntry<unknown>[]> {
    return this.#connection.hooks.call("list", async () => {
      const all = [];
      for await (const page of this.#pages()) for (const entry of page) all.push(entry);
      return all;
    });
  }

  /** For the hooks, a loop over the listing is one call, which lasts until the loop ends. */
  async *[Symbol.asyncIterator](): AsyncIterator<StoreEntry<unknown>> {
    let end: (() => void) | undefined;
    let fail: ((error: unknown) => void) | undefined;
    const looping = new Promise<void>((...ways) => void ([end, fail] = ways));
    this.#connection.hooks.call("list", () => looping).catch(ignoreError);
    try {
      for await (const page of this.#pages()) for (const entry of page) yield entry;
    } catch (error) {
      fail?.(error);
      throw error;
    } finally {
      end?.();
    }
  }

  /** Many lists may wait for their next pages at once, so each page is emptied once it has been read. */
  async *#pages(): AsyncIterable<StoreEntry<unknown>[]> {
    const waiting = this.#connection.beforeRead(this.#options);
    if (waiting !== undefined) await waiting;
    const request = { ...this.#request, revision: this.#revision };
    const scan = this.#connection.raw.scan(request, this.#options)[Symbol.asyncIterator]();
    try {
      for (let page; (page = await this.#nextPage(scan)) !== undefined; page.entries.length = 0) {
        this.#revision ??= page.revision;
        // Another reader of this listing began at the same time, and has settled its revision.
        if (this.#revision !== (request.revision ?? page.revision)) {
          yield* this.#pages();
          return;
        }
        yield page.entries;
      }
    } finally {
      await scan.return?.();
    }
  }

  /** This is no part of the generator, which would keep the raw page in memory while it is suspended. */
  async #nextPage(
    scan: AsyncIterator<RawPage>,
  ): Promise<{ revision: Revision; entries: StoreEntry<unknown>[] } | undefined> {
    const step = await scan.next();
    if (step.done === true) return undefined;
    const entries = step.value.entries.map((raw) =>
      this.#request.keysOnly === true
        ? this.#entries.withValue(raw, undefined)
        : this.#entries.entry(raw),
    );
    return { revision: step.value.revision, entries };
  }
}
