import { none, type Term } from "@quorate/core";
import type { LeaseId, LeaseState } from "@quorate/store";
import { Violation } from "../../../checking/checker.ts";
import type { ReferenceStore, Step } from "../model/reference-store.ts";
import type { ModelLease, State } from "../model/state.ts";
import { type Called, textOf } from "./call.ts";
import type { WallSpread } from "./wall-spread.ts";

/** What a holder was promised. */
interface LeaseGuarantee {
  /** One of these must last: its id may have been granted anew during the call. */
  readonly leases: readonly ModelLease[];
  readonly untilMs: number;
  readonly toldMs: number;
}

/** Clocks count whole microseconds. */
const roundingMs = 0.01;

/**
 * I20: no lease expires, or is said to be over, before its time to live has passed since the call of its
 * grant or of a renewal that was acknowledged. All times are those of the fastest clock.
 *
 * The lease of an expiring key has no holder, so the time of day counts against it: once for each new
 * leader, and once more if it is a granted one. Each time, it may lose as much as `WallSpread` says.
 */
export class LeaseChecker {
  readonly #reference: ReferenceStore;
  readonly #assurances: LeaseGuarantee[] = [];
  /** When each lease has expired, plus the time that it was allowed to lose. */
  readonly #expiredMs = new Map<ModelLease, number>();
  readonly #walls: Pick<WallSpread, "ms">;
  /** The term of the last reading of the group's clock. */
  #term: Term = none;
  /** How many leaders have written such readings. */
  #leaderCount = 0;
  /** For each lease of an expiring key: what that count was when it began. */
  readonly #begunIn = new Map<ModelLease, number>();

  constructor(reference: ReferenceStore, walls: Pick<WallSpread, "ms"> = { ms: 0 }) {
    this.#reference = reference;
    this.#walls = walls;
  }

  /** The reference store has a new step. */
  stepped({ command, before, state, time }: Step): void {
    if (command.kind === "clock" && state !== before && command.term !== this.#term) {
      this.#term = command.term;
      this.#leaderCount += 1;
    }
    if (command.kind === "write" || command.kind === "increment") {
      for (const lease of state.leases) {
        if (!before.leases.includes(lease)) this.#begunIn.set(lease, this.#leaderCount);
      }
    }
    if (command.kind !== "expire" && command.kind !== "expire-keys") return;
    for (const lease of before.leases) {
      if (state.leases.includes(lease)) continue;
      this.#expiredMs.set(lease, time.fastestMs + this.#earlyMsMax(lease, before));
    }
    for (const guarantee of this.#assurances) this.#check(guarantee);
  }

  /** A grant or a renewal is acknowledged; with a `ttlMs` of 0, the lease is said to be over. */
  assured(called: Called, id: LeaseId, ttlMs: number): void {
    if (ttlMs === 0) {
      this.#over(called, id);
      return;
    }
    const states = this.#reference.statesSince(called.place);
    const all = new Set(states.flatMap((state) => leaseIn(state, id) ?? []));
    const leases = [...all].filter((lease) => lease.ttlMs === ttlMs);
    if (leases.length === 0) {
      throw new Violation(
        "I20",
        `lease ${id} is renewed for ${ttlMs} ms, and there is no such lease`,
      );
    }
    const guarantee = {
      leases,
      untilMs: called.fastestMs + ttlMs,
      toldMs: this.#reference.now().fastestMs,
    };
    this.#assurances.push(guarantee);
    this.#check(guarantee);
  }

  /** Somebody has looked at a lease, in one of `states`. */
  seen(
    called: Called,
    id: LeaseId,
    withKeys: boolean,
    told: LeaseState | undefined,
    states: readonly State[] = this.#reference.statesSince(called.place),
  ): void {
    if (told === undefined) {
      this.#over(called, id);
      return;
    }
    const isTrue = states.some((state) => {
      const keys = state.keys.flatMap(({ key, lease }) => (withKeys && lease === id ? [key] : []));
      return leaseIn(state, id)?.ttlMs === told.ttlMs && textOf(keys) === textOf(told.keys);
    });
    if (isTrue && told.leftMs >= 0) return;
    throw new Violation("I18", `lease ${id} was never ${textOf(told)} during the call`);
  }

  #over(called: Called, id: LeaseId): void {
    const nowMs = this.#reference.now().fastestMs;
    const lasting = this.#assurances.flatMap(({ leases, untilMs, toldMs }) => {
      if (toldMs >= called.fastestMs || leases.length !== 1) return [];
      const { state } = this.#reference;
      return leases.filter((one) => nowMs + this.#earlyMsMax(one, state) < untilMs - roundingMs);
    });
    const states = this.#reference.statesSince(called.place);
    if (lasting.some((lease) => states.every((state) => leaseIn(state, id) === lease))) {
      throw new Violation("I20", `lease ${id} is said to be over before its time`);
    }
  }

  /** How much of its time `lease` may have lost in `state` because the times of day differ. */
  #earlyMsMax(lease: ModelLease, { implicit }: State): number {
    const leaderCount = this.#begunIn.get(lease);
    if (leaderCount === undefined) return 0;
    const isGranted = implicit.every((one) => one.lease !== lease);
    return (this.#leaderCount - leaderCount + Number(isGranted)) * this.#walls.ms;
  }

  #check({ leases, untilMs }: LeaseGuarantee): void {
    const endMs = Math.max(...leases.map((lease) => this.#expiredMs.get(lease) ?? Infinity));
    if (endMs >= untilMs - roundingMs) return;
    const early = (untilMs - endMs).toFixed(3);
    throw new Violation("I20", `the lease ${textOf(leases[0])} expires ${early} ms early`);
  }
}

function leaseIn({ leases }: State, id: LeaseId): ModelLease | undefined {
  return leases.find((lease) => lease.id === id);
}
