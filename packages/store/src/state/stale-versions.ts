import { assert } from "@quorate/core";
import type { ByteString } from "../model/bytes.ts";
import { endOf, endOfKeys, type KeyRange } from "../model/keys.ts";
import type { Tree } from "../tree/tree.ts";
import type { History } from "./history.ts";
import type { Version } from "./version.ts";

/** A pass through the tree costs as much as looking up one in so many of its keys. */
const keysPerLookup = 16;
/** Pruning that has begun waits for another backlog only if at most this share of the tree is stale. */
const staleShareMax = 1 / 8;

/** Says where some keys are: none comes before `first` or after `last`. */
export interface KeyBounds {
  readonly first: ByteString;
  readonly last: ByteString;
}

/** How many stale versions a tree has, and where. Its summaries still count them. */
export interface StaleOutline extends KeyBounds {
  readonly count: number;
}

/** Whether `range` may have a stale version. */
export function mayHaveStale({ first, last }: StaleOutline, range: KeyRange): boolean {
  return range.key <= last && first < endOf(range);
}

/**
 * The versions that a bulk delete has ended, and that are still in the tree of keys. Readers know them by
 * their `endPosition`, and skip them. No result and no digest depends on when they leave the tree.
 *
 * Keys expire in the order of their leases, which has nothing to do with the order of the tree. Looking
 * up each key in a large tree would take ten times as long as one pass through the tree afterwards.
 */
export class StaleVersions implements StaleOutline {
  count = 0;
  first: ByteString = endOfKeys;
  last: ByteString = "";
  /** Pruning waits until the leases that end by this time are gone. Undefined if it need not wait. */
  backlogUntilMs: number | undefined;
  readonly #keys: Tree<Version>;
  readonly #history: History;
  /** Has all stale versions that the present pass may miss. Undefined if they are too many to look up. */
  #few: Version[] | undefined = [];
  /** The key with which a pass through the whole tree continues, if one is in progress. */
  #passFrom: ByteString | undefined;

  constructor(keys: Tree<Version>, history: History) {
    this.#keys = keys;
    this.#history = history;
  }

  outline(): StaleOutline {
    return { count: this.count, first: this.first, last: this.last };
  }

  /** Marks `versions`, whose deletes are about to be added to the history in this order. */
  add(versions: readonly Version[], untilMs: number): KeyBounds {
    let position = this.#history.end;
    let [first, last] = [endOfKeys, ""];
    for (const version of versions) {
      version.endPosition = position++;
      if (version.key < first) first = version.key;
      if (version.key > last) last = version.key;
    }
    if (first < this.first) this.first = first;
    if (last > this.last) this.last = last;
    // Even if the leader never catches up, a backlog ends, and the next one cannot stop the pruning.
    if (this.count <= staleShareMax * this.#keys.weight) this.backlogUntilMs ??= untilMs;
    this.count += versions.length;
    this.#few?.push(...versions);
    // A pass also meets tombstones, of which there may be one for each change in the history.
    const passLength = this.#keys.weight + this.#history.end - this.#history.start;
    if (keysPerLookup * (this.#few?.length ?? 0) > passLength) this.#few = undefined;
    return { first, last };
  }

  /**
   * Replaces a stale version with what an ordinary delete would have left: its tombstone, or nothing if
   * the history has forgotten the delete. Returns that.
   */
  settle(version: Version): Version | undefined {
    this.#subtract(1);
    if (this.#isForgotten(version)) {
      this.#keys.deleteAll([version]);
      return undefined;
    }
    const { after } = this.#history.expand(version.endPosition);
    this.#keys.set(after);
    return after;
  }

  /** Removes some stale versions from the tree, of which there must be any. Returns the effort. */
  prune(): number {
    this.backlogUntilMs = undefined;
    if (this.#passFrom !== undefined) return this.#pruneLeaf(this.#passFrom);
    if (this.#few !== undefined) return this.#pruneOne(this.#few);
    this.#few = [];
    return this.#pruneLeaf("");
  }

  #pruneOne(few: Version[]): number {
    const version = few.pop();
    assert(version !== undefined, "every stale version is listed");
    if (this.#keys.get(version.key) === version) this.settle(version);
    return 8;
  }

  #pruneLeaf(from: ByteString): number {
    const [versions = []] = this.#keys.walk({ from, to: endOfKeys });
    const last = versions.at(-1);
    this.#passFrom = last && `${last.key}\0`;
    const forgotten: Version[] = [];
    let effort = 8 + versions.length;
    for (const version of versions) {
      if (version.endPosition < 0) continue;
      if (this.#isForgotten(version)) forgotten.push(version);
      else {
        this.settle(version);
        effort += 3;
      }
    }
    this.#keys.deleteAll(forgotten);
    this.#subtract(forgotten.length);
    return effort;
  }

  #subtract(count: number): void {
    this.count -= count;
    if (this.count > 0) return;
    [this.first, this.last] = [endOfKeys, ""];
    this.backlogUntilMs = this.#passFrom = undefined;
    this.#few = [];
  }

  #isForgotten({ endPosition }: Version): boolean {
    return endPosition < this.#history.start;
  }
}
