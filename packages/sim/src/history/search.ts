import { assert, at } from "@quorate/core";
import type { Operation } from "./history.ts";
import { Linearization, nil } from "./linearization.ts";
import { illegal, type Model } from "./model.ts";
import type { Partition } from "./partition.ts";
import { rankChanges } from "./ranking.ts";
import { type CacheResult, Seen } from "./seen.ts";

/** How much a search may cost. */
export interface Budget {
  /** The maximum number of model steps. A safe integer of at least 1. */
  readonly stepsMax: number;
  /** Memory for the configurations that were seen, in bytes, not counting the states themselves. */
  readonly cacheBytesMax: number;
}

/** The resource that was exhausted. */
export type Exhausted = "steps" | "memory";

/** The result of a search for one object. */
export type SearchResult<State, Input, Output> =
  /** `order` explains the history. Operations of unknown outcome that it lacks did not take effect. */
  | {
      readonly kind: "linearizable";
      readonly stepCount: number;
      readonly order: readonly Operation<Input, Output>[];
    }
  | {
      readonly kind: "illegal";
      readonly stepCount: number;
      /** No order gets past the end of this operation, but some reach it. */
      readonly blocked: Operation<Input, Output>;
      /** The longest order that reaches it. */
      readonly longest: readonly Operation<Input, Output>[];
      /** The states to which such orders lead, at most `reachableMax` of them. */
      readonly reachable: readonly State[];
    }
  | {
      readonly kind: "exhausted";
      readonly stepCount: number;
      readonly resource: Exhausted;
      /** The search reached this operation's end, but not beyond; undefined if it never got stuck. */
      readonly blocked: Operation<Input, Output> | undefined;
    };

/** How many states are kept to show where a history is stuck. */
export const reachableMax = 16;

/** The approximate memory for the name of a state, besides its characters, and for a variant. */
const nameBytes = 64;
const variantBytes = 64;
const numberBytes = 8;

/**
 * Searches for an order in which the operations of one object may have taken effect. This is the algorithm of
 * Wing and Gong with Lowe's memory of configurations: depth first, and deterministic.
 *
 * There are some optimizations, none of which affects the answer. An operation that only reads is placed as
 * soon as it fits, since a later place could be no better. The others are tried in a promising order (see
 * `rankChanges`). If two configurations differ only in the operations of unknown outcome that they used, the
 * one that used fewer stands for both (see `Seen`). To make sure that this one comes first, operations that
 * may never have taken effect are tried breadth first: one of them, and then two, when no other change leads
 * any further.
 */
export function search<State, Input, Output>(
  model: Model<State, Input, Output>,
  part: Partition<Input, Output>,
  budget: Budget,
): SearchResult<State, Input, Output> {
  return new Search(model, part, budget).run();
}

/** One level of the search: the result of a change, and of the reads that it made possible. */
interface Level<State> {
  /** The length of the order before the change, and after the reads. */
  readonly start: number;
  readonly base: number;
  /** The state before the change, and its rank. */
  readonly from: State;
  readonly rank: number;
  /** Configurations reached from this one only through changes that may never have taken effect. */
  readonly variants: Variant<State>[];
  /** How many of these have been tried. */
  tried: number;
}

/** A configuration to return to. */
interface Variant<State> {
  /** The operations in the order after the base of the level. */
  readonly numbers: readonly number[];
  readonly state: State;
}

class Search<State, Input, Output> {
  readonly #model: Model<State, Input, Output>;
  readonly #part: Partition<Input, Output>;
  readonly #budget: Budget;
  readonly #count: number;
  readonly #isRead: readonly boolean[];
  readonly #hasReads: boolean;
  readonly #ranks: Int32Array;
  readonly #unshownFrom: number;
  /** The changes of unknown outcome, by rank: those that a read shows, and the others. */
  readonly #shown: readonly number[];
  readonly #unshown: readonly number[];
  /** The changes in `#unshown` that are not blind, in the sense of the model's `isBlind`. */
  readonly #unshownSighted: readonly number[];

  readonly #order: Linearization<Input, Output>;
  readonly #levels: Level<State>[] = [];
  #state: State;
  /** The rank of the last change that was tried in this configuration. */
  #lastRank = nil;
  /** The result of `#advance`: a change that may come next, and the state after it. */
  #candidate = nil;
  #candidateState: State;

  readonly #seen: Seen;
  readonly #stateIds = new Map<string | number, number>();
  /** The memory for names and variants. */
  #otherBytes = 0;
  #isFull = false;
  #stepCount = 0;

  #furthest = nil;
  #longest: readonly number[] = [];
  readonly #reachable = new Map<string | number, State>();

  constructor(model: Model<State, Input, Output>, part: Partition<Input, Output>, budget: Budget) {
    this.#model = model;
    this.#part = part;
    this.#budget = budget;
    this.#count = part.completed.length;
    this.#isRead = part.completed.map(
      ({ operation, output }) => model.isReadOnly?.(operation.input, output) === true,
    );
    this.#hasReads = this.#isRead.includes(true);
    const { ranks, unshownFrom } = rankChanges(model, part);
    this.#ranks = ranks;
    this.#unshownFrom = unshownFrom;
    const unknown = [...part.unknown.keys()].map((offset) => this.#count + offset);
    const byRank = unknown.sort((a, b) => this.#rank(a) - this.#rank(b));
    this.#shown = byRank.filter((number) => !this.#isUnshown(number));
    this.#unshown = byRank.filter((number) => this.#isUnshown(number));
    this.#order = new Linearization(part);
    this.#unshownSighted = this.#unshown.filter((number) => {
      return model.isBlind?.(this.#order.operation(number).input) !== true;
    });
    this.#seen = new Seen(this.#order.unknownWordCount, budget.cacheBytesMax);
    this.#state = model.initial();
    this.#candidateState = this.#state;
  }

  run(): SearchResult<State, Input, Output> {
    this.#absorbReads();
    this.#show();
    this.#openLevel({ start: 0, from: this.#state, rank: nil });
    for (;;) {
      if (this.#order.left === 0) return this.#linearizable();
      if (this.#isFull) return this.#exhausted("memory");
      if (this.#stepCount >= this.#budget.stepsMax) return this.#exhausted("steps");
      if (this.#advance()) {
        this.#goOn();
        continue;
      }
      this.#noteDeadEnd();
      this.#gatherVariants();
      if (this.#nextVariant() || this.#closeLevel()) continue;
      return this.#isFull ? this.#exhausted("memory") : this.#illegal();
    }
  }

  /** Finds the next change to try, if there is one; `#gatherVariants` handles the unshown ones. */
  #advance(): boolean {
    const dueOrder = this.#dueOrder();
    for (;;) {
      const number = this.#nextRanked(dueOrder);
      if (number === nil) return false;
      this.#lastRank = this.#rank(number);
      const state = this.#step(number);
      if (state === illegal) continue;
      this.#candidate = number;
      this.#candidateState = state;
      return true;
    }
  }

  /** Among the changes called before the next end, the one with the lowest rank above the last one. */
  #nextRanked(dueOrder: number): number {
    let found = nil;
    let foundRank = Infinity;
    const order = this.#order;
    for (let number = order.callAfter(nil); number !== nil; number = order.callAfter(number)) {
      const rank = this.#rank(number);
      if (rank <= this.#lastRank || rank >= foundRank || this.#isRead[number] === true) continue;
      found = number;
      foundRank = rank;
    }
    for (let place = this.#firstShown(); place < this.#shown.length; place++) {
      const number = at(this.#shown, place);
      if (this.#rank(number) >= foundRank) break;
      if (order.operation(number).order < dueOrder && !order.hasUnknown(number)) return number;
    }
    return found;
  }

  /** The position in `#shown` of the first change with a rank above the last one. */
  #firstShown(): number {
    let low = 0;
    let high = this.#shown.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#rank(at(this.#shown, middle)) <= this.#lastRank) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Adds the candidate to the order, unless the resulting configuration was seen before. */
  #goOn(): void {
    const start = this.#order.trail.length;
    const from = this.#state;
    this.#order.take(this.#candidate);
    this.#state = this.#candidateState;
    this.#absorbReads();
    if (this.#show() === "new") {
      this.#openLevel({ start, from, rank: this.#lastRank });
    } else {
      this.#order.cut(start);
      this.#state = from;
    }
  }

  /** Adds all reads that fit now to the order. They change nothing, so each is tried only once. */
  #absorbReads(): void {
    if (!this.#hasReads) return;
    const order = this.#order;
    for (let number = order.callAfter(nil); number !== nil; number = order.callAfter(number)) {
      if (this.#isRead[number] === true && this.#step(number) !== illegal) order.take(number);
    }
  }

  #openLevel(change: Pick<Level<State>, "start" | "from" | "rank">): void {
    this.#levels.push({ ...change, base: this.#order.trail.length, variants: [], tried: 0 });
    this.#lastRank = nil;
  }

  /** Returns to the start of the last level, to try the changes after the one that opened it. */
  #closeLevel(): boolean {
    const level = this.#levels.pop();
    assert(level !== undefined, "a level that is closed is open");
    for (const { numbers } of level.variants) this.#otherBytes -= variantSize(numbers);
    this.#order.cut(level.start);
    this.#state = level.from;
    this.#lastRank = level.rank;
    return this.#levels.length > 0;
  }

  /** Collects the configurations that are one `#unshown` change away, if they were not seen before. */
  #gatherVariants(): void {
    const order = this.#order;
    const level = at(this.#levels, this.#levels.length - 1);
    const dueOrder = this.#dueOrder();
    const from = this.#state;
    const length = order.trail.length;
    // A blind change would overwrite an unseen one before it, which may as well be left out.
    const isPending = this.#isUnshown(order.trail.at(-1) ?? nil);
    const left = new Set<string | number>();
    const choices = isPending ? this.#unshownSighted : this.#unshown;
    for (const number of choices) {
      const { order: called, input } = order.operation(number);
      if (called > dueOrder) break;
      if (order.hasUnknown(number)) continue;
      // If several blind changes lead to the same state, the first can stand for all.
      const link =
        this.#model.isBlind?.(input) === true ? this.#model.linkOf?.(input, undefined) : undefined;
      if (link !== undefined && left.has(link)) continue;
      if (link !== undefined) left.add(link);
      const state = this.#step(number);
      if (state === illegal) continue;
      order.take(number);
      this.#state = state;
      if (this.#show() === "new") {
        const numbers = order.trail.slice(level.base);
        this.#otherBytes += variantSize(numbers);
        level.variants.push({ numbers, state });
      }
      order.cut(length);
      this.#state = from;
    }
  }

  /** Continues with the next variant of the last level. */
  #nextVariant(): boolean {
    const order = this.#order;
    const level = at(this.#levels, this.#levels.length - 1);
    while (level.tried < level.variants.length) {
      const { numbers, state } = at(level.variants, level.tried);
      level.tried += 1;
      order.cut(level.base);
      for (const number of numbers) order.take(number);
      this.#state = state;
      this.#lastRank = nil;
      this.#absorbReads();
      const isFurther = order.trail.length > level.base + numbers.length;
      if (!isFurther || this.#show() === "new") return true;
    }
    return false;
  }

  #step(number: number): State | typeof illegal {
    this.#stepCount += 1;
    if (number >= this.#count) {
      return this.#model.step(this.#state, this.#order.operation(number).input, undefined);
    }
    const { operation, output } = at(this.#part.completed, number);
    return this.#model.step(this.#state, operation.input, output);
  }

  /** Remembers the current configuration. */
  #show(): CacheResult {
    const name = this.#model.nameOf(this.#state);
    let id = this.#stateIds.get(name);
    if (id === undefined) {
      id = this.#stateIds.size;
      this.#stateIds.set(name, id);
      this.#otherBytes += nameBytes + (typeof name === "string" ? 2 * name.length : 0);
    }
    const cached = this.#order.showTo(this.#seen, id);
    const bytes = this.#seen.bytes + this.#otherBytes;
    if (cached === "full" || bytes > this.#budget.cacheBytesMax) this.#isFull = true;
    return cached;
  }

  /** Nothing fits here. Records the dead ends that got furthest. */
  #noteDeadEnd(): void {
    const reached = this.#dueOrder();
    if (reached < this.#furthest) return;
    if (reached > this.#furthest) {
      this.#furthest = reached;
      this.#longest = [];
      this.#reachable.clear();
    }
    const { trail } = this.#order;
    if (trail.length > this.#longest.length) this.#longest = [...trail];
    if (this.#reachable.size < reachableMax) {
      this.#reachable.set(this.#model.nameOf(this.#state), this.#state);
    }
  }

  #linearizable(): SearchResult<State, Input, Output> {
    const order = this.#named(this.#order.trail);
    return { kind: "linearizable", stepCount: this.#stepCount, order };
  }

  #illegal(): SearchResult<State, Input, Output> {
    const blocked = this.#blocked();
    assert(blocked !== undefined, "the search got stuck at the end of an operation");
    return {
      kind: "illegal",
      stepCount: this.#stepCount,
      blocked,
      longest: this.#named(this.#longest),
      reachable: [...this.#reachable.values()],
    };
  }

  #exhausted(resource: Exhausted): SearchResult<State, Input, Output> {
    return { kind: "exhausted", stepCount: this.#stepCount, resource, blocked: this.#blocked() };
  }

  #blocked(): Operation<Input, Output> | undefined {
    return this.#part.completed.find(({ endOrder }) => endOrder === this.#furthest)?.operation;
  }

  #named(trail: readonly number[]): readonly Operation<Input, Output>[] {
    return trail.map((number) => this.#order.operation(number));
  }

  #isUnshown(number: number): boolean {
    return number >= this.#count && this.#rank(number) >= this.#unshownFrom;
  }

  #rank(number: number): number {
    return this.#ranks[number] ?? nil;
  }

  #dueOrder(): number {
    return at(this.#part.completed, this.#order.due).endOrder;
  }
}

function variantSize(numbers: readonly number[]): number {
  return variantBytes + numberBytes * numbers.length;
}
