import { assert, type LogIndex } from "@quorate/core";
import type { ByteString } from "../model/bytes.ts";
import { endOf, endOfKeys, type KeyRange, type Revision } from "../model/keys.ts";
import { itemsOf, type Summary, type Tree } from "../tree/tree.ts";
import type { TimeSlicer, Work } from "../tree/work.ts";
import type { History } from "./history.ts";
import { live, type Version } from "./version.ts";

/** A pass through the tree costs as much as looking up one in so many of its keys. */
const keysPerLookup = 16;
/** Pruning that has begun waits for another backlog only if at most this share of the tree is stale. */
const staleShareMax = 1 / 8;

/** Says where some keys are: none comes before `first` or after `last`. */
export interface KeyBounds {
  readonly first: ByteString;
  readonly last: ByteString;
}

/** The part of `Versions` that changes nothing. */
export type VersionsView = Pick<Versions, "keyCount" | "at" | "countKeys" | "mayHaveChanged">;

/**
 * Reads the tree of keys together with the history. Only this class knows of *stale* versions: those that a
 * bulk delete has ended, and that are still in the tree and in its summaries. It tells them by their
 * `endPosition`. No result and no digest depends on when they leave the tree.
 *
 * Keys expire in the order of their leases, which has nothing to do with the order of the tree. Looking
 * up each key in a large tree would take ten times as long as one pass through the tree afterwards.
 */
export class Versions {
  readonly #keys: Tree<Version>;
  readonly #history: History;
  /** Invariant: the tree has exactly so many stale versions, and all lie from `#first` to `#last`. */
  #staleCount = 0;
  #first: ByteString = endOfKeys;
  #last: ByteString = "";
  /** Pruning waits until the leases that end by this time are gone. Undefined if it need not wait. */
  #backlogUntilMs: number | undefined;
  /** Invariant: has all stale versions that the present pass may miss. Undefined if they are too many. */
  #few: Version[] | undefined = [];
  /** The key with which a pass through the whole tree continues, if one is in progress. */
  #passFrom: ByteString | undefined;

  constructor(keys: Tree<Version>, history: History) {
    this.#keys = keys;
    this.#history = history;
  }

  /** The number of keys that exist. */
  get keyCount(): number {
    return this.#keys.weight - this.#staleCount;
  }

  get needsPruning(): boolean {
    return this.#staleCount > 0;
  }

  /** Returns a reader of `keys` and `history`, which must be fresh copies of the tree and the history. */
  copy(keys: Tree<Version>, history: History): VersionsView {
    const copy = new Versions(keys, history);
    copy.#staleCount = this.#staleCount;
    copy.#first = this.#first;
    copy.#last = this.#last;
    return copy;
  }

  /** What the key of `newest` was at `revision`, which is at most 1 before the compacted one. */
  at(newest: Version | undefined, revision: Revision, slicer?: TimeSlicer): Version | undefined {
    if (newest !== undefined && this.#hasEnded(newest, revision)) return undefined;
    let version = newest;
    while (version !== undefined && version.modRevision > revision) {
      version = this.#history.at(version.position).before;
      slicer?.add(0.05);
    }
    return live(version);
  }

  /**
   * Looks only into the parts of the tree that are at the edges, or have changed since `revision`. It has
   * to look at every key only if the range may have some stale versions, and it cannot tell how many.
   */
  *countKeys(range: KeyRange, revision: Revision, slicer: TimeSlicer): Work<number> {
    const [from, to] = [range.key, endOf(range)];
    const hasAllStale = revision === Infinity && from <= this.#first && this.#last < to;
    const maySkip = hasAllStale || !this.#mayHaveStale(range);
    let count = hasAllStale ? 0 - this.#staleCount : 0;
    const skips = (part: Summary, isWithin: boolean): boolean => {
      if (!maySkip || !isWithin || part.stamp > revision) return false;
      count += part.weight;
      return true;
    };
    for (const some of this.#keys.walk({ from, to, skips })) {
      for (const one of some) {
        if ((hasAllStale ? live(one) : this.at(one, revision, slicer)) !== undefined) count += 1;
      }
      if (slicer.spend(some.length / 4)) yield;
    }
    return count;
  }

  /** Whether any key of `range` may have changed after `revision`. */
  *mayHaveChanged(range: KeyRange, revision: Revision, slicer: TimeSlicer): Work<boolean> {
    if (this.#mayHaveStale(range)) return true;
    const skips = ({ stamp }: Summary): boolean => stamp <= revision;
    for (const some of this.#keys.walk({ from: range.key, to: endOf(range), skips })) {
      if (some.some(({ modRevision }) => modRevision > revision)) return true;
      if (slicer.spend(2)) yield;
    }
    return false;
  }

  /**
   * Returns the version or tombstone that a change of `key` will replace. A stale version is first removed
   * from the tree, so this must not be called during a walk.
   */
  prepareChange(key: ByteString): Version | undefined {
    const version = this.#keys.get(key);
    return version !== undefined && version.endPosition >= 0 ? this.#settle(version) : version;
  }

  /** Makes `versions` stale, and adds their deletes to the history, at the revisions from `revision` on. */
  deleteInBulk(
    versions: readonly Version[],
    revision: Revision,
    index: LogIndex,
    untilMs: number,
  ): KeyBounds {
    let position = this.#history.end;
    let [first, last] = [endOfKeys, ""];
    for (const version of versions) {
      assert(version.endPosition < 0, "a version ends once");
      version.endPosition = position++;
      if (version.key < first) first = version.key;
      if (version.key > last) last = version.key;
    }
    if (first < this.#first) this.#first = first;
    if (last > this.#last) this.#last = last;
    // Even if the leader never catches up, a backlog ends, and the next one cannot stop the pruning.
    if (this.#staleCount <= staleShareMax * this.#keys.weight) this.#backlogUntilMs ??= untilMs;
    this.#staleCount += versions.length;
    this.#few?.push(...versions);
    // A pass also meets tombstones, of which there may be one for each change in the history.
    const passLength = this.#keys.weight + this.#history.end - this.#history.start;
    if (keysPerLookup * (this.#few?.length ?? 0) > passLength) this.#few = undefined;
    this.#history.pushBulk(versions, revision, index);
    return { first, last };
  }

  /** Spends up to about `effort` on removing stale versions whose backlog is over. Returns what it spent. */
  prune(effort: number, leases: { hasEnding(untilMs: number): boolean }): number {
    if (this.#backlogUntilMs !== undefined && leases.hasEnding(this.#backlogUntilMs)) return 0;
    this.#backlogUntilMs = undefined;
    let spent = 0;
    while (spent < effort && this.needsPruning) spent += this.#pruneSome();
    return spent;
  }

  /** Asserts the invariants of the tree, and returns the versions of the keys that exist. */
  verify(): Version[] {
    const current: Version[] = [];
    const listed = this.#few && new Set(this.#few);
    let staleCount = 0;
    for (const version of itemsOf(this.#keys)) {
      if (version.endPosition >= 0) {
        staleCount += 1;
        const isAhead = version.key >= (this.#passFrom ?? endOfKeys);
        assert(this.#mayHaveStale(version), "a stale version is within the bounds");
        assert(isAhead || listed?.has(version) !== false, "pruning will find a stale version");
      } else if (version.version > 0) current.push(version);
      else assert(version.position >= this.#history.start, "a tombstone goes with its change");
    }
    assert(staleCount === this.#staleCount, "the stale versions are counted");
    assert(current.length === this.keyCount, "the keys are counted");
    return current;
  }

  #mayHaveStale(range: KeyRange): boolean {
    return range.key <= this.#last && this.#first < endOf(range);
  }

  /** Whether a bulk delete has ended `version` by `revision`. The history of an older copy ends before it. */
  #hasEnded(version: Version, revision: Revision): boolean {
    const { endPosition } = version;
    if (endPosition < 0 || endPosition >= this.#history.end) return false;
    return this.#isForgotten(version) || this.#history.revisionAt(endPosition) <= revision;
  }

  /**
   * Replaces a stale version with what an ordinary delete would have left: its tombstone, or nothing if
   * the history has forgotten the delete. Returns that.
   */
  #settle(version: Version): Version | undefined {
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
  #pruneSome(): number {
    if (this.#passFrom !== undefined) return this.#pruneLeaf(this.#passFrom);
    if (this.#few !== undefined) return this.#pruneOne(this.#few);
    this.#few = [];
    return this.#pruneLeaf("");
  }

  #pruneOne(few: Version[]): number {
    const version = few.pop();
    assert(version !== undefined, "every stale version is listed");
    if (this.#keys.get(version.key) === version) this.#settle(version);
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
        this.#settle(version);
        effort += 3;
      }
    }
    this.#keys.deleteAll(forgotten);
    this.#subtract(forgotten.length);
    return effort;
  }

  #subtract(count: number): void {
    this.#staleCount -= count;
    if (this.#staleCount > 0) return;
    [this.#first, this.#last] = [endOfKeys, ""];
    this.#backlogUntilMs = this.#passFrom = undefined;
    this.#few = [];
  }

  #isForgotten({ endPosition }: Version): boolean {
    return endPosition < this.#history.start;
  }
}
