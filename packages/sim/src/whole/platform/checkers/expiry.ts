import type { LeaseId } from "@quorate/store";
import { Violation } from "../../../checking/checker.ts";
import { WholeLivenessFailure } from "../../checks/liveness.ts";
import type { Step } from "../../store/model/reference-store.ts";
import type { State } from "../../store/model/state.ts";
import { type Conditions, recoveryMs } from "./conditions.ts";

/** Clocks count whole microseconds, and the log has whole milliseconds. */
const roundingMs = 1;

/** A key that was put with a time to live. */
interface TimedKey {
  readonly calledMs: number;
  /** When its time to live has certainly passed by the clock of its group. */
  dueMs: number;
  readonly ttlMs: number;
}

/**
 * I20 and L5 across restarts. A lease lasts as long as its holder was promised, whatever the time of day,
 * and a key as long as its `ttlMs` while most members know the time. Neither lasts much longer.
 */
export class ExpiryChecker {
  readonly #conditions: Conditions;
  readonly #keys = new Map<string, TimedKey>();
  readonly #promisedUntilMs = new Map<LeaseId, number>();
  readonly #expiredMs = new Map<LeaseId, number>();
  /** For how long the group has worked since it last heard of each lease that is held, or was. */
  readonly #agesMs = new Map<LeaseId, number>();
  #checkedMs = 0;

  constructor(conditions: Conditions) {
    this.#conditions = conditions;
  }

  /** A put with `ttlMs` is acknowledged. Nobody else writes its key. */
  put(key: string, calledMs: number, ttlMs: number): void {
    this.#keys.set(key, { calledMs, dueMs: this.#conditions.now() + ttlMs, ttlMs });
  }

  /** Voters are suspended for `ms`. If one of them leads afterwards, the group's clock leaves that out. */
  suspended(ms: number): void {
    for (const timed of this.#keys.values()) timed.dueMs += ms;
  }

  /** A renewal reaches a member, or has been answered by it. */
  heard(id: LeaseId): void {
    this.#agesMs.set(id, 0);
  }

  /** A holder was given its lease, or a renewal of it. */
  promised(id: LeaseId, untilMs: number): void {
    this.#promisedUntilMs.set(id, Math.max(untilMs, this.#promisedUntilMs.get(id) ?? 0));
    this.heard(id);
    this.#checkPromise(id);
  }

  stepped({ command, before, state }: Step): void {
    if ((command.kind !== "expire" && command.kind !== "expire-keys") || state === before) return;
    const nowMs = this.#conditions.now();
    if (command.kind === "expire") {
      this.#expiredMs.set(command.id, nowMs);
      this.#checkPromise(command.id);
    }
    for (const { key } of before.keys.filter((one) => !state.keys.includes(one))) {
      const timed = this.#keys.get(key);
      if (timed === undefined || this.#conditions.hadWrongTime(timed.calledMs)) continue;
      const earlyMs = timed.calledMs + timed.ttlMs - nowMs;
      // The age of a key may be measured between the times of day of two machines.
      if (earlyMs > roundingMs + 2 * this.#conditions.skewMs) {
        throw new Violation("I20", `${key} expires ${earlyMs} ms early`);
      }
    }
  }

  /** Call this often. */
  check({ keys, leases }: State): void {
    const conditions = this.#conditions;
    const nowMs = conditions.now();
    const passedMs = nowMs - this.#checkedMs;
    this.#checkedMs = nowMs;
    if (nowMs < conditions.outageEndMs + recoveryMs) return;
    const slackMs = recoveryMs + 10 * conditions.callMs;
    for (const { key } of keys) {
      const timed = this.#keys.get(key);
      if (timed === undefined || conditions.hadWrongTime(timed.calledMs)) continue;
      const lateMs = nowMs - timed.dueMs;
      if (lateMs > slackMs) throw late(key, lateMs);
    }
    for (const { id, ttlMs } of leases) {
      const ageMs = this.#agesMs.get(id);
      if (ageMs === undefined) continue;
      this.#agesMs.set(id, ageMs + passedMs);
      if (ageMs > 2 * ttlMs + 2 * slackMs) throw late(`lease ${id}`, ageMs - ttlMs);
    }
  }

  #checkPromise(id: LeaseId): void {
    const earlyMs = (this.#promisedUntilMs.get(id) ?? 0) - (this.#expiredMs.get(id) ?? Infinity);
    if (earlyMs > roundingMs) throw new Violation("I20", `lease ${id} expires ${earlyMs} ms early`);
  }
}

function late(what: string, lateMs: number): WholeLivenessFailure {
  return new WholeLivenessFailure("lease-not-ended", `${what} is ${Math.round(lateMs)} ms late`);
}
