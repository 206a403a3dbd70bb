import { RaftError } from "@quorate/core";
import type { Bound } from "./bound.ts";

/** What a step can consume from the budget. */
export type Cost = "entries" | "crashes" | "duplicates" | "heartbeats" | "reads" | "timeouts";

/** What remains of a bound: an unsigned 32-bit number with one digit for each cost that has a limit. */
export type Budget = number;

/** The place value and the base of a digit. */
interface Digit {
  readonly unit: number;
  readonly base: number;
}

/** The budgets that can remain of one bound. */
export class Budgets {
  /** The budget of the first state. */
  readonly whole: Budget;
  readonly #digits = new Map<string, Digit>();

  constructor({ entries, crashes, duplicates, heartbeats, reads = 0, timeouts = Infinity }: Bound) {
    const limits: Record<Cost, number> = {
      entries,
      crashes,
      duplicates,
      heartbeats,
      reads,
      timeouts,
    };
    let unit = 1;
    for (const [cost, limit] of Object.entries(limits)) {
      if (limit === Infinity) continue;
      this.#digits.set(cost, { unit, base: limit + 1 });
      unit *= limit + 1;
    }
    if (unit > 2 ** 32) {
      throw new RaftError("invalid_argument", "the limits are too large together: lower some");
    }
    this.whole = unit - 1;
  }

  /** The budget after one more step that has `cost`; undefined if nothing remains for it. */
  spend(budget: Budget, cost: Cost | undefined): Budget | undefined {
    const digit = cost === undefined ? undefined : this.#digits.get(cost);
    if (digit === undefined) return budget;
    return Math.floor(budget / digit.unit) % digit.base === 0 ? undefined : budget - digit.unit;
  }
}
