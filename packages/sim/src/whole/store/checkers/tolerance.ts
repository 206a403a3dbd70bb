import type { RateLimit } from "@quorate/coordinate";
import { RaftError } from "@quorate/core";
import { Violation } from "../../../checking/checker.ts";
import type { ReferenceStore } from "../model/reference-store.ts";
import type { State } from "../model/state.ts";
import { textOf } from "./call.ts";

/** For how long a caller may rely on a full window, by its own clock, in milliseconds. */
const staleMsMax = 1000;

/** A rate limit with a tolerance. All callers of its key give the same options. */
export interface TolerantLimit {
  readonly key: string;
  readonly limit: number;
  readonly windowMs: number;
  readonly tolerance: number;
}

/** The life of the counter's key, from its creation to its deletion. */
interface CounterWindow {
  /** The calls that began and were allowed in this window. Their times are those of the fastest clock. */
  readonly allowed: { readonly cost: number; readonly beganMs: number }[];
  refunded: number;
}

/**
 * I30 for one key: no window allows more than its limit and tolerance, only a full window refuses, and no
 * call counts twice. The checker sees only what callers are told, and the counter in the reference store.
 */
export class ToleranceChecker {
  readonly options: TolerantLimit;
  /** The highest cost, less refunds, that any window has allowed within `windowMs`. */
  peak = 0;
  readonly #reference: ReferenceStore;
  readonly #staleMs: number;
  /** How many steps of the reference store the checker has seen. */
  #place: number;
  #window: CounterWindow | undefined;
  /** The counter's earlier values, each with the world's time at which it was replaced. */
  readonly #earlier: { readonly value: number; readonly untilMs: number }[] = [];
  #allowedCost = 0;
  /** The cost of the calls that have not ended, or whose outcome is unknown. */
  #openCost = 0;
  #countedCost = 0;

  /** The key must not exist yet. `rateMin` is the rate of the slowest clock, where 1 is right. */
  constructor(reference: ReferenceStore, options: TolerantLimit, rateMin = 1) {
    this.options = options;
    this.#reference = reference;
    this.#staleMs = staleMsMax / rateMin;
    this.#place = reference.steps.length;
  }

  /** By how much the cost of the allowed calls exceeds all that the group has added to the counter. */
  get uncountedCost(): number {
    this.check();
    return this.#allowedCost - this.#countedCost;
  }

  /**
   * A call begins. The returned function takes its answer, unless the caller dies first. A call that
   * `isExempt` may have relied on a wrong clock, so only its count is checked.
   */
  called(cost: number): (told: RateLimit | RaftError, isExempt?: boolean) => void {
    this.check();
    const window = this.#window;
    const { worldMs, fastestMs } = this.#reference.now();
    this.#openCost += cost;
    return (told, isExempt = false) => {
      const isAnswered = !(told instanceof RaftError);
      if (isAnswered || told.outcome === "not-applied") this.#openCost -= cost;
      if (isAnswered && told.allowed) this.#allowedCost += cost;
      this.check();
      if (!isAnswered || isExempt) return;
      if (!told.allowed) this.#checkRefusal(cost, worldMs);
      else if (window !== undefined && window === this.#window) {
        window.allowed.push({ cost, beganMs: fastestMs });
        this.#checkBound(window);
      }
    };
  }

  /** Follows the counter up to now, and checks that it has counted only calls that may have been allowed. */
  check(): void {
    const { steps } = this.#reference;
    for (const { before, state, time } of steps.slice(this.#place)) {
      const [old = 0, value] = [this.#valueIn(before), this.#valueIn(state)];
      if (old !== (value ?? 0)) this.#earlier.push({ value: old, untilMs: time.worldMs });
      if (value === undefined) this.#window = undefined;
      else {
        this.#window ??= { allowed: [], refunded: 0 };
        if (value < old) this.#window.refunded += old - value;
        else this.#countedCost += value - old;
      }
    }
    this.#place = steps.length;
    const costMax = this.#allowedCost + this.#openCost;
    if (this.#countedCost <= costMax) return;
    throw this.#violation(`has counted ${this.#countedCost}, and allowed at most ${costMax}`);
  }

  #checkBound({ allowed, refunded }: CounterWindow): void {
    const { limit, windowMs, tolerance } = this.options;
    const fromMs = this.#reference.now().fastestMs - windowMs;
    const recent = allowed.filter(({ beganMs }) => beganMs >= fromMs);
    const total = recent.reduce((sum, { cost }) => sum + cost, 0) - refunded;
    this.peak = Math.max(this.peak, total);
    if (total > limit + limit * tolerance) throw this.#violation(`allows ${total} in one window`);
  }

  #checkRefusal(cost: number, beganMs: number): void {
    const recent = this.#earlier.filter(({ untilMs }) => untilMs >= beganMs - this.#staleMs);
    const current = this.#valueIn(this.#reference.state) ?? 0;
    const highest = Math.max(current, ...recent.map(({ value }) => value));
    if (highest + cost > this.options.limit) return;
    throw this.#violation(`refuses a cost of ${cost} at a count of at most ${highest}`);
  }

  #valueIn({ keys }: State): number | undefined {
    const entry = keys.find(({ key }) => key === this.options.key);
    return entry && Number(entry.value);
  }

  #violation(what: string): Violation {
    return new Violation("I30", `the rate limit ${textOf(this.options)} ${what}`);
  }
}
