import { compareBytes } from "../model/bytes.ts";
import { endOf, type KeyValue, type Revision } from "../model/keys.ts";
import type { RangeRequest, RangeResult } from "../model/operations.ts";
import type { Summary } from "../tree/tree.ts";
import { sorted, type TimeSlicer, type Work } from "../tree/work.ts";
import type { Version } from "./version.ts";
import { checkRevision, type View } from "./view.ts";

/** Stands for the newest versions, including those of a transaction in progress. */
const newest: Revision = Infinity;

/** Answers `request`. Throws `compacted` or `future_revision`. */
export function* findRange(
  view: View,
  request: RangeRequest,
  slicer: TimeSlicer,
): Work<RangeResult> {
  if (request.end === undefined) return findKey(view, request, slicer);
  const revision = revisionOf(view, request);
  const count = request.count && (yield* view.versions.countKeys(request, revision, slicer));
  if (request.count === "only") return { entries: [], more: false, count };

  const { sortBy = "key", descending = false } = request;
  const page = new Page(request, slicer);
  if (sortBy === "key") {
    const add = (version: Version): boolean => page.add(version);
    yield* eachKey(view, request, slicer, add, revision, descending);
  } else {
    const all: Version[] = [];
    const keep = (version: Version): boolean =>
      !isInBounds(version, request) || all.push(version) > 0;
    yield* eachKey(view, request, slicer, keep, revision);
    const sign = descending ? -1 : 1;
    const compare = (one: Version, other: Version): number => {
      if (sortBy !== "value") return sign * (one[sortBy] - other[sortBy]);
      slicer.add(Math.min(one.valueBytes, other.valueBytes) / 256);
      return sign * compareBytes(one.peek(), other.peek());
    };
    for (const version of yield* sorted(all, compare, slicer, sortBy === "value" ? 2 : undefined)) {
      if (!page.add(version)) break;
      if (slicer.spend(0.25)) yield;
    }
  }
  return { entries: page.entries, more: page.more, count };
}

/** Answers a request for one key, which has no `end`, as `findRange` would. */
export function findKey(view: View, request: RangeRequest, slicer?: TimeSlicer): RangeResult {
  const found = view.versions.at(view.keys.get(request.key), revisionOf(view, request), slicer);
  const count = request.count && (found === undefined ? 0 : 1);
  const isShown = found !== undefined && request.count !== "only" && isInBounds(found, request);
  return { entries: isShown ? [shownOf(found, request)] : [], more: false, count };
}

/**
 * Calls `visit` for the keys of `range` until it returns false. It may change the key that it is given. Keys
 * from before `modRevisionMin` may be left out.
 */
export function* eachKey(
  view: View,
  range: Pick<RangeRequest, "key" | "end" | "modRevisionMin">,
  slicer: TimeSlicer,
  visit: (version: Version) => boolean,
  revision: Revision = newest,
  descending = false,
): Work {
  const { modRevisionMin = 0 } = range;
  const skips = (part: Summary): boolean =>
    (part.weight === 0 && part.stamp <= revision) || part.stamp < modRevisionMin;
  for (const some of view.keys.walk({ from: range.key, to: endOf(range), descending, skips })) {
    for (const one of some) {
      const version = view.versions.at(one, revision, slicer);
      if (version !== undefined && !visit(version)) return;
      if (slicer.spend(0.5)) yield;
    }
  }
}

function revisionOf(view: View, { revision = 0 }: RangeRequest): Revision {
  if (revision === 0) return newest;
  checkRevision(view, revision);
  return revision;
}

function isInBounds({ modRevision, createRevision }: Version, request: RangeRequest): boolean {
  return (
    isBetween(modRevision, request.modRevisionMin, request.modRevisionMax) &&
    isBetween(createRevision, request.createRevisionMin, request.createRevisionMax)
  );
}

function isBetween(revision: Revision, least = 0, most = 0): boolean {
  return revision >= least && (most === 0 || revision <= most);
}

function shownOf(version: Version, { keysOnly }: RangeRequest): KeyValue {
  return version.toEntry(keysOnly === true ? "" : undefined);
}

/** Collects what a request returns. */
class Page {
  readonly entries: KeyValue[] = [];
  more = false;
  readonly #request: RangeRequest;
  readonly #slicer: TimeSlicer;
  #bytes = 0;

  constructor(request: RangeRequest, slicer: TimeSlicer) {
    this.#request = request;
    this.#slicer = slicer;
  }

  /** Returns whether to go on. */
  add(version: Version): boolean {
    if (!isInBounds(version, this.#request)) return true;
    const { limit = 0, bytesMax = 0 } = this.#request;
    this.more =
      (limit > 0 && this.entries.length >= limit) || (bytesMax > 0 && this.#bytes >= bytesMax);
    if (this.more) return false;
    const entry = shownOf(version, this.#request);
    this.entries.push(entry);
    this.#slicer.add(0.5);
    this.#bytes += entry.key.length + entry.value.length;
    return true;
  }
}
