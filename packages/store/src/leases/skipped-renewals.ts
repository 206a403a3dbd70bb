import { expected, none } from "@quorate/core";
import type { Group } from "../group/group.ts";
import type { LeaseId } from "../model/keys.ts";
import type { Checkpoints } from "./checkpoints.ts";
import type { KeyExpiry } from "./key-expiry.ts";
import type { LeaseTimes } from "./times.ts";

/**
 * Keeps a member's leases alive while the clock of a test skips time, and with it the renewals that
 * would have happened in that time.
 */
export class SkippedRenewals {
  readonly #group: Group;
  readonly #times: LeaseTimes;
  readonly #checkpoints: Checkpoints;
  readonly #keyExpiry: KeyExpiry;

  constructor(group: Group, times: LeaseTimes, checkpoints: Checkpoints, keyExpiry: KeyExpiry) {
    this.#keyExpiry = keyExpiry;
    this.#group = group;
    this.#times = times;
    this.#checkpoints = checkpoints;
  }

  /** Whether this member leads, and would renew the lease. */
  wouldRenew(id: LeaseId): boolean {
    return this.#group.ledTerm !== none && this.#times.get(id)?.doomedIn === none;
  }

  /**
   * Returns the earliest time at which this member may end a lease, provided that the leases in
   * `kept` are renewed.
   */
  dueAt(kept: ReadonlySet<LeaseId>): number {
    if (this.#group.ledTerm === none) return Infinity;
    return Math.min(this.#times.dueAtExcept(kept), this.#keyExpiry.dueAt);
  }

  /** Has the effect on this member that a renewal of the leases in `kept` would have. */
  renew(kept: ReadonlySet<LeaseId>): void {
    const now = this.#group.clock.now();
    if (this.#group.ledTerm !== none) this.#checkpoints.clear([...kept], now).catch(expected);
    else for (const id of kept) this.#times.note(id, now);
  }
}
