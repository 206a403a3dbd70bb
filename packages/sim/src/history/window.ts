import { at } from "@quorate/core";
import type { Operation } from "./history.ts";
import type { Model } from "./model.ts";
import { PartialSearches, smallContradiction } from "./partial-searches.ts";
import { type Completed, type Partition, prefixOf, relax } from "./partition.ts";
import type { Budget, SearchResult } from "./search.ts";

/** Where and how a history contradicts its model. */
export interface OffendingWindow<State, Input, Output> {
  readonly key: string;
  /**
   * Operations whose reported results contradict each other, ordered by their calls. The results and times of
   * all other operations do not matter.
   */
  readonly operations: readonly Operation<Input, Output>[];
  /**
   * Whether all of `operations` are needed for the contradiction, so that the rest would be
   * possible without any one of them. False if the budget ran out.
   */
  readonly isSmallest: boolean;
  /**
   * How many other changes were called early enough to matter. Letting them take effect at any time
   * does not resolve the contradiction.
   */
  readonly freeCount: number;
  /**
   * The operation with whose end the history becomes illegal. Up to that end, the history was
   * possible.
   */
  readonly last: Operation<Input, Output>;
  /** The longest order of operations that reaches the end of `last`. */
  readonly longest: readonly Operation<Input, Output>[];
  /** The states that are possible at the end of `last`, at most 16 of them. */
  readonly reachable: readonly State[];
  /** Operations that were reported as failed: if they had taken effect, they would explain everything. */
  readonly suspects: readonly Operation<Input, Output>[];
}

type Illegal<State, Input, Output> = Extract<
  SearchResult<State, Input, Output>,
  { readonly kind: "illegal" }
>;

/**
 * Finds the smallest offending window of an illegal part; `found` is the result that proves it illegal. If
 * the budget runs out, the window is larger than necessary, and says so.
 */
export function offendingWindow<State, Input, Output>(
  model: Model<State, Input, Output>,
  part: Partition<Input, Output>,
  found: Illegal<State, Input, Output>,
  budget: Budget,
): OffendingWindow<State, Input, Output> {
  const searches = new PartialSearches(model, budget);
  const { prefix, result, last } = shortestPrefix(model, part, found, searches);
  const wasCut = searches.cutCount > 0;
  const { kept, isSmallest } = smallestSet(model, prefix, last, searches);
  const operations = kept.map(({ operation }) => operation).sort((a, b) => a.order - b.order);
  return {
    key: part.key,
    operations,
    isSmallest: isSmallest && !wasCut,
    freeCount:
      changeCount(model, prefix) - changeCount(model, { ...prefix, completed: kept, unknown: [] }),
    last,
    longest: result.longest,
    reachable: result.reachable,
    suspects: suspectsOf(prefix, searches),
  };
}

/**
 * Finds the part up to the first end that makes it illegal. The search got stuck at some end, so everything
 * before it was possible. The part is probably illegal there, but operations in progress at that point might
 * have had other results.
 */
function shortestPrefix<State, Input, Output>(
  model: Model<State, Input, Output>,
  part: Partition<Input, Output>,
  found: Illegal<State, Input, Output>,
  searches: PartialSearches<State, Input, Output>,
): {
  readonly prefix: Partition<Input, Output>;
  readonly result: Illegal<State, Input, Output>;
  readonly last: Operation<Input, Output>;
} {
  const ends = [...part.completed].sort((a, b) => a.endOrder - b.endOrder);
  const orders = ends.map(({ endOrder }) => endOrder);
  let low = ends.findIndex(({ operation }) => operation === found.blocked);
  let high = ends.length - 1;
  let prefix = prefixOf(model, part, at(orders, high));
  let result = found;
  let middle = low;
  while (low < high) {
    const trial = prefixOf(model, part, at(orders, middle));
    const outcome = searches.run(trial);
    if (outcome.kind === "illegal") {
      high = middle;
      prefix = trial;
      result = outcome;
    } else {
      low = middle + 1;
    }
    middle = Math.floor((low + high) / 2);
  }
  return { prefix, result, last: at(ends, high).operation };
}

/**
 * Finds a smallest set of operations that is illegal even if all others may have any result. It starts with a
 * small contradiction, if there is one, and removes what is not needed, in smaller and smaller chunks. An
 * operation that is needed in a set is also needed in any smaller one, so a single pass over single
 * operations is enough.
 */
function smallestSet<State, Input, Output>(
  model: Model<State, Input, Output>,
  part: Partition<Input, Output>,
  last: Operation<Input, Output>,
  searches: PartialSearches<State, Input, Output>,
): { readonly kept: readonly Completed<Input, Output>[]; readonly isSmallest: boolean } {
  const isIllegal = (demanded: readonly Completed<Input, Output>[]): boolean =>
    searches.isIllegal(part, demanded);
  const ended = [...part.completed].sort((a, b) => a.endOrder - b.endOrder);
  let kept = smallContradiction(model, part, last, searches) ?? ended;
  for (let size = Math.ceil(kept.length / 2); ; size = Math.ceil(size / 2)) {
    const cutBefore = searches.cutCount;
    let start = 0;
    while (start < kept.length) {
      const rest = [...kept.slice(0, start), ...kept.slice(start + size)];
      if (rest.length > 0 && isIllegal(rest)) kept = rest;
      else start += size;
    }
    if (size === 1) return { kept, isSmallest: searches.cutCount === cutBefore };
  }
}

/** The failed operations that would explain everything if they had taken effect. */
function suspectsOf<State, Input, Output>(
  part: Partition<Input, Output>,
  searches: PartialSearches<State, Input, Output>,
): readonly Operation<Input, Output>[] {
  if (part.failed.length === 0) return [];
  const unknown = [...part.unknown, ...part.failed].sort((a, b) => a.order - b.order);
  const result = searches.run({ ...part, unknown });
  if (result.kind !== "linearizable") return [];
  const failed = new Set(part.failed);
  return result.order.filter((operation) => failed.has(operation));
}

function changeCount<State, Input, Output>(
  model: Model<State, Input, Output>,
  part: Partition<Input, Output>,
): number {
  return relax(model, part, () => true).unknown.length;
}
