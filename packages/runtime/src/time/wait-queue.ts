import { RaftError } from "@quorate/core";
import type { Clock } from "../api/ports.ts";
import { Refusals } from "./refusals.ts";

/** How many calls may wait in one queue. */
const waiterCountMax = 65_536;

interface Waiter {
  check(): void;
  reject(error: unknown): void;
}

/** A condition variable: the calls that wait in `Scope.until`, in the order of their arrival. */
export class WaitQueue {
  readonly #waiters = new Set<Waiter>();
  #reason = "";
  #refusals: Refusals | undefined;

  get count(): number {
    return this.#waiters.size;
  }

  /** Returns a promise that rejects with `busy` if the queue is full, and otherwise undefined. */
  refusal(what: string, clock: Pick<Clock, "setTimer">): Promise<never> | undefined {
    if (this.count < waiterCountMax) return undefined;
    this.#reason = `${waiterCountMax} calls wait for ${what}`;
    return (this.#refusals ??= new Refusals(
      clock,
      () => new RaftError("busy", this.#reason),
    )).next();
  }

  /** Adds a waiter for `Scope.until`, and returns the function that removes it. */
  add<T>(
    find: () => T | undefined,
    resolve: (found: T) => void,
    reject: (error: unknown) => void,
  ): () => void {
    const check = (): void => {
      const found = find();
      if (found !== undefined) resolve(found);
    };
    const waiter = { check, reject };
    this.#waiters.add(waiter);
    return () => {
      this.#waiters.delete(waiter);
      if (this.count === 0) this.#refusals?.flush();
    };
  }

  /** Has the first `count` waiters check their conditions, by default all of them. */
  notify(count: number = Infinity): void {
    for (const waiter of this.#waiters) {
      if (count-- <= 0) return;
      waiter.check();
    }
  }

  /** Rejects every wait in progress with `error`. */
  fail(error: unknown): void {
    for (const waiter of this.#waiters) waiter.reject(error);
  }
}
