import { missBound } from "../../../../src/engine/patience.ts";
import { WholeLivenessFailure, type WholeStall } from "../../../../src/whole/checks/liveness.ts";
import { type Holder, LockChecker } from "../../../../src/whole/store/checkers/locks.ts";
import type { Conditions } from "./conditions.ts";
import { Growth } from "./growth.ts";
import type { Group } from "./origins.ts";

/** The default time to live of locks and leaders is no longer than this, in milliseconds. */
export const defaultTtlMs = 10_000;
/** How long it may take to pass on what is free, and to elect a leader of the group before that. */
const handOverMs = 1500;
const electionMs = 2500;
/** How many calls that may take, one after the other. */
const callCount = 10;

/** A process, as far as a checker knows it. */
interface Waiter {
  readonly isAlive: boolean;
}

/** L6: a lock or the lead does not stay free while a process waits for it. Also checks I22 and I28. */
export class TurnChecker {
  readonly fences: Growth;
  readonly #conditions: Conditions;
  readonly #stall: WholeStall;
  readonly #exclusions = new Map<Group, LockChecker>();
  readonly #waiters = new Set<Waiter>();
  /** The latest holder in each group. */
  readonly #holders = new Map<Group, Holder>();
  /** When it was last seen held, or not wanted. */
  #servedMs = 0;
  /** The longest that a call has taken since. */
  #callMs = 0;

  constructor(conditions: Conditions, stall: WholeStall) {
    this.#conditions = conditions;
    this.#stall = stall;
    this.fences = new Growth("fence", conditions);
  }

  /** A process waits, until it dies or the returned function is called. */
  waits(waiter: Waiter): () => void {
    this.#waiters.add(waiter);
    return () => void this.#waiters.delete(waiter);
  }

  admitted(group: Group, holder: Holder): void {
    if (!holder.believes()) return;
    const exclusion = this.#exclusions.getOrInsertComputed(group, () => new LockChecker(1));
    exclusion.admitted(holder);
    this.fences.given(group, holder.fence, this.#conditions.now());
    this.#holders.set(group, holder);
    this.check();
  }

  /** The groups in which a process believes that it is the holder. */
  get holdingGroups(): Group[] {
    return [...this.#holders].flatMap(([group, holder]) => (holder.believes() ? group : []));
  }

  check(): void {
    const conditions = this.#conditions;
    const nowMs = conditions.now();
    if (this.holdingGroups.length > 0 || ![...this.#waiters].some(({ isAlive }) => isAlive)) {
      this.#servedMs = nowMs;
      this.#callMs = 0;
    }
    this.#callMs = Math.max(this.#callMs, conditions.callMs);
    const clearMs = Math.max(
      conditions.clearFromMs(defaultTtlMs),
      conditions.electionMs + electionMs,
    );
    const freeMs = nowMs - Math.max(this.#servedMs, clearMs);
    const boundMs = handOverMs + callCount * this.#callMs;
    if (freeMs <= boundMs) return;
    const what = `a process has waited for ${Math.round(freeMs)} ms with nothing in its way`;
    missBound(() => new WholeLivenessFailure(this.#stall, what), freeMs, boundMs);
  }
}
