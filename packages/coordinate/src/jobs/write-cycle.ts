import { assert } from "@quorate/core";
import { backoffMs, type Clock } from "@quorate/runtime";
import type { Revision } from "@quorate/store";
import type { JobCache } from "./cache.ts";
import { backoff } from "./retries.ts";
import type { WriteExtent } from "./writes.ts";

/** How long the cache may take to show a write before its watch counts as broken, in milliseconds. */
const catchUpMs = 5000;

type WriteState<Plan> =
  | { readonly kind: "ready" }
  | { readonly kind: "sent"; readonly plan: Plan; readonly plannedAt: Revision }
  | { readonly kind: "catching-up"; readonly revision: Revision; readonly until: number }
  | { readonly kind: "backing-off"; readonly until: number };

/**
 * Lets a participant make one write at a time, and the next only when it can see the result.
 *
 * - `ready`: a write may be planned. `onSent` leads to `sent`.
 * - `sent`: the write is in flight. `onAnswered` leads to `catching-up`, and `onFailed` to
 *   `backing-off`.
 * - `catching-up`: the cache has yet to show the write, or the change that made its comparison fail.
 *   A plan made now would only repeat the last one. `poll` leads to `ready` once the cache has
 *   caught up, or reloads the cache if that takes too long.
 * - `backing-off`: `poll` leads to `ready` after a delay that grows with each failure in a row.
 */
export class WriteCycle<Plan> {
  readonly #clock: Clock;
  readonly #delayMsMax: number;
  #state: WriteState<Plan> = { kind: "ready" };
  #failureCount = 0;

  constructor(clock: Clock, delayMsMax: number) {
    this.#clock = clock;
    this.#delayMsMax = delayMsMax;
  }

  /** When to call `poll` at the latest, by the monotonic clock. */
  get wakeAt(): number {
    return "until" in this.#state ? this.#state.until : Infinity;
  }

  /** Returns whether a write may be planned from what `cache` shows. */
  poll(cache: JobCache, now: number): boolean {
    const state = this.#state;
    if (state.kind === "ready" || state.kind === "sent") return state.kind === "ready";
    const isBehind = state.kind === "catching-up" && cache.revision < state.revision;
    if ((isBehind || state.kind === "backing-off") && now < state.until) return false;
    this.#state = { kind: "ready" };
    if (isBehind) cache.reload();
    return !isBehind;
  }

  /** `plannedAt` is the revision that the cache showed when `plan` was made. */
  onSent(plan: Plan, plannedAt: Revision): void {
    this.#state = { kind: "sent", plan, plannedAt };
  }

  /** Takes the group's answer, which came at `revision`, and returns the plan that it is for. */
  onAnswered(extent: WriteExtent, revision: Revision): Plan {
    assert(this.#state.kind === "sent", "only a write that was sent is answered");
    const { plan, plannedAt } = this.#state;
    this.#failureCount = 0;
    // A write that has changed nothing never shows in the cache, but the change that defeated it will.
    const awaited = extent === "nothing" ? plannedAt + 1 : revision;
    this.#state = { kind: "catching-up", revision: awaited, until: this.#clock.now() + catchUpMs };
    return plan;
  }

  /** Returns the plan whose write has failed, and how many writes have failed in a row. */
  onFailed(): { plan: Plan; failureCount: number } {
    assert(this.#state.kind === "sent", "only a write that was sent can fail");
    const { plan } = this.#state;
    const failureCount = ++this.#failureCount;
    const delayMs = Math.min(backoffMs(failureCount, backoff), this.#delayMsMax);
    this.#state = { kind: "backing-off", until: this.#clock.now() + delayMs };
    return { plan, failureCount };
  }
}
