import type { Clock, Scope } from "@quorate/runtime";

/** A computation that may be long. Wherever it yields, other things may run before it continues. */
export type Work<Result = void> = Generator<undefined, Result, undefined>;

/** Divides work into slices. Effort is estimated, not timed: a unit is about a microsecond. */
export class TimeSlicer {
  /** Calls `begin` when the next slice may begin. @internal */
  gate: (begin: () => void) => void = (begin) => begin();
  readonly #sliceEffort: number;
  #effort = 0;
  readonly #clock: Pick<Clock, "defer">;
  readonly #resting: (() => void)[] = [];
  /** What rejects each work of `runWithin` that is under way. */
  readonly #rejects = new Set<(error: unknown) => void>();
  #end: Error | undefined;

  /** By default, work is never interrupted. */
  constructor(
    sliceEffort: number = Infinity,
    clock: Pick<Clock, "defer"> = { defer: (work) => work() },
  ) {
    this.#sliceEffort = sliceEffort;
    this.#clock = clock;
  }

  /** Counts `effort` where the work cannot yield. */
  add(effort: number): void {
    this.#effort += effort;
  }

  /** Counts `effort`, and says whether it is time to yield. */
  spend(effort: number): boolean {
    this.#effort += effort;
    return this.#effort >= this.#sliceEffort;
  }

  /** Resolves with a new slice, after yielding to the event loop. All callers that are waiting share that slice. */
  rest(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#resting.push(resolve) === 1) this.#plan();
    });
  }

  #plan(): void {
    this.#clock.defer(() => this.gate(() => void this.#resume()));
  }

  /** Lets them continue in the order in which they came, as far as the slice goes. */
  async #resume(): Promise<void> {
    this.#effort = 0;
    for (let count = this.#resting.length; count > 0 && !this.spend(0); count--) {
      this.#resting[0]?.();
      await Promise.resolve();
      this.#resting.shift();
    }
    if (this.#resting.length > 0) this.#plan();
  }

  /**
   * Runs `work` to its end. Returns a promise only if the work yields, and otherwise the result
   * itself.
   */
  run<Result>(work: Work<Result>): Result | Promise<Result> {
    const step = work.next();
    return step.done === true ? step.value : this.#continue(work);
  }

  /**
   * Runs `work`, which must change nothing, as `run` does. If `scope` ends first, the work is abandoned,
   * and the promise rejects as the scope's waits do.
   *
   * @internal
   */
  runWithin<Result>(scope: Scope, work: Work<Result>): Result | Promise<Result> {
    const step = work.next();
    if (step.done === true) return step.value;
    const abandoned: Work<unknown> = work;
    return scope
      .wait<Result>(
        "the member to walk through the keys: read fewer at once",
        (resolve, reject) => {
          if (this.#end === undefined) this.#continue(work).then(resolve, reject);
          else reject(this.#end);
          this.#rejects.add(reject);
          return () => this.#rejects.delete(reject);
        },
      )
      .finally(() => abandoned.return(undefined));
  }

  /**
   * Abandons the work of `runWithin`, now and whenever it yields later, and rejects it with `error`.
   *
   * @internal
   */
  stop(error: Error): void {
    this.#end = error;
    for (const reject of this.#rejects) reject(error);
  }

  async #continue<Result>(work: Work<Result>): Promise<Result> {
    for (;;) {
      await this.rest();
      const step = work.next();
      if (step.done === true) return step.value;
    }
  }
}

/** Does `work` without yielding. */
export function atOnce<Result>(work: Work<Result>): Result {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
  }
}

/** `items` in order; equal ones keep theirs. Up to `runMax` are sorted without yielding. */
export function* sorted<Item extends object>(
  items: readonly Item[],
  compare: (one: Item, other: Item) => number,
  slicer: TimeSlicer,
  runMax = 256,
): Work<Item[]> {
  if (items.length <= runMax) {
    if (slicer.spend(items.length)) yield;
    return items.toSorted(compare);
  }
  const half = items.length >> 1;
  const left = yield* sorted(items.slice(0, half), compare, slicer, runMax);
  const right = yield* sorted(items.slice(half), compare, slicer, runMax);
  const merged: Item[] = [];
  let taken = 0;
  for (const one of left) {
    for (let other = right[taken]; other && compare(other, one) < 0; other = right[++taken]) {
      merged.push(other);
      if (slicer.spend(0.25)) yield;
    }
    merged.push(one);
    if (slicer.spend(0.25)) yield;
  }
  return merged.concat(right.slice(taken));
}
