import { RaftError } from "@quorate/core";
import type { History } from "./history.ts";
import type { Model } from "./model.ts";
import { type Partition, partitionByKey, prefixOf, relax } from "./partition.ts";
import { type Budget, type Exhausted, search, type SearchResult } from "./search.ts";
import { smallContradiction, PartialSearches } from "./partial-searches.ts";
import { offendingWindow, type OffendingWindow } from "./window.ts";

/** The result of `checkHistory`. */
export type HistoryVerdict<State, Input, Output> =
  /** There is an order that explains everything that clients were told. */
  | { readonly kind: "ok"; readonly stepCount: number }
  /** There is no such order. */
  | {
      readonly kind: "illegal";
      readonly stepCount: number;
      readonly window: OffendingWindow<State, Input, Output>;
    }
  /** The budget ran out before some keys were decided; all others are linearizable. */
  | {
      readonly kind: "unknown";
      readonly stepCount: number;
      readonly undecided: readonly { readonly key: string; readonly resource: Exhausted }[];
    };

/** How much a check may cost, not counting the history itself. */
export interface CheckOptions {
  /**
   * The maximum number of model steps for the verdict, a safe integer of at least 1.
   *
   * @default 20,000,000
   */
  readonly stepsMax?: number;
  /**
   * The maximum number of steps to find the smallest window, a safe integer of at least 0.
   *
   * @default 1,000,000
   */
  readonly windowStepsMax?: number;
  /**
   * The maximum memory for the configurations that were seen, in bytes. Keys are checked one at a time, and
   * each can use all of it. A safe integer of at least 65,536. Default 256 MiB. States themselves are not
   * counted, except for their names.
   */
  readonly cacheBytesMax?: number;
}

const stepsMaxDefault = 20_000_000;
const windowStepsMaxDefault = 1_000_000;
const cacheBytesMaxDefault: number = 256 * 1024 * 1024;
const cacheBytesLeast = 65_536;

/**
 * Checks whether `history` is linearizable: whether all of its operations can have taken effect one after the
 * other, each between its call and its end, with results that `model` allows. Failed operations had no
 * effect; those of unknown outcome took effect at any time after their call, or never.
 *
 * The same arguments always give exactly the same verdict. Throws `invalid_options`.
 */
export function checkHistory<State, Input, Output>(
  model: Model<State, Input, Output>,
  history: History<Input, Output>,
  options: CheckOptions = {},
): HistoryVerdict<State, Input, Output> {
  const { stepsMax, windowStepsMax, cacheBytesMax } = complete(options);
  // Small parts first: what they leave of the budget is available to the large ones.
  const parts = partitionByKey(model, history).toSorted(
    (a, b) => a.completed.length - b.completed.length,
  );
  const undecided: { key: string; resource: Exhausted }[] = [];
  let stepCount = 0;
  for (const [offset, part] of parts.entries()) {
    const share = Math.ceil((stepsMax - stepCount) / (parts.length - offset));
    const result = decide(model, part, { stepsMax: Math.max(1, share), cacheBytesMax });
    stepCount += result.stepCount;
    if (result.kind === "illegal") {
      const budget: Budget = { stepsMax: windowStepsMax, cacheBytesMax };
      const window = offendingWindow(model, result.part, result.found, budget);
      return { kind: "illegal", stepCount, window };
    }
    if (result.kind === "exhausted") undecided.push({ key: part.key, resource: result.resource });
  }
  if (undecided.length > 0) return { kind: "unknown", stepCount, undecided };
  return { kind: "ok", stepCount };
}

/**
 * The result for one key. If illegal, `part` is the part that was found to be illegal; the results of some of
 * its operations may have been ignored.
 */
type Decision<State, Input, Output> =
  | Exclude<SearchResult<State, Input, Output>, { readonly kind: "illegal" }>
  | {
      readonly kind: "illegal";
      readonly stepCount: number;
      readonly part: Partition<Input, Output>;
      readonly found: Extract<SearchResult<State, Input, Output>, { readonly kind: "illegal" }>;
    };

/** The first search gets this share of the steps, and so does the search for a small contradiction. */
const firstShare = 1 / 16;

/**
 * Searches one part. If many calls overlap, it takes long to prove that no order exists, although a few
 * operations may be enough to prove it. So these are tried before the budget is spent on all operations.
 */
function decide<State, Input, Output>(
  model: Model<State, Input, Output>,
  part: Partition<Input, Output>,
  { stepsMax, cacheBytesMax }: Budget,
): Decision<State, Input, Output> {
  const few: Budget = { stepsMax: Math.ceil(stepsMax * firstShare), cacheBytesMax };
  const first = search(model, part, few);
  if (first.kind === "illegal") return { ...first, part, found: first };
  if (first.kind === "linearizable") return first;

  const searches = new PartialSearches(model, few);
  const { blocked } = first;
  if (blocked?.end.kind === "ok") {
    const prefix = prefixOf(model, part, blocked.end.order);
    const some = smallContradiction(model, prefix, blocked, searches);
    if (some !== undefined) {
      const relaxed = relax(model, prefix, (one) => !some.includes(one));
      const found = searches.run(relaxed);
      const stepCount = first.stepCount + searches.stepCount;
      if (found.kind === "illegal") return { kind: "illegal", stepCount, part: relaxed, found };
    }
  }
  const before = first.stepCount + searches.stepCount;
  const rest = search(model, part, { stepsMax: Math.max(1, stepsMax - before), cacheBytesMax });
  const stepCount = before + rest.stepCount;
  if (rest.kind === "illegal") return { kind: "illegal", stepCount, part, found: rest };
  return { ...rest, stepCount };
}

function complete(options: CheckOptions): Required<CheckOptions> {
  const {
    stepsMax = stepsMaxDefault,
    windowStepsMax = windowStepsMaxDefault,
    cacheBytesMax = cacheBytesMaxDefault,
  } = options;
  atLeast("stepsMax", stepsMax, 1);
  atLeast("windowStepsMax", windowStepsMax, 0);
  atLeast("cacheBytesMax", cacheBytesMax, cacheBytesLeast);
  return { stepsMax, windowStepsMax, cacheBytesMax };
}

function atLeast(name: string, value: number, least: number): void {
  if (Number.isSafeInteger(value) && value >= least) return;
  throw new RaftError(
    "invalid_options",
    `${name} is ${value}, must be an integer of at least ${least}`,
  );
}
