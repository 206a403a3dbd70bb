import { expected, none } from "@quorate/core";
import type { Group } from "../group/group.ts";
import type { LeaseId } from "../model/keys.ts";
import type { Checkpoints } from "./checkpoints.ts";
import type { LeaseTimes } from "./times.ts";

/** Keeps the leases of a member through time that the clock of a test skips, with all renewals in it. */
export class SkippedRenewals {
  readonly #group: Group;
  readonly #times: LeaseTimes;
  readonly #checkpoints: Checkpoints;

  constructor(group: Group, times: LeaseTimes, checkpoints: Checkpoints) {
    this.#group = group;
    this.#times = times;
    this.#checkpoints = checkpoints;
  }

  /** Whether this member leads, and would renew the lease. */
  wouldRenew(id: LeaseId): boolean {
    return this.#group.ledTerm !== none && this.#times.get(id)?.doomedIn === none;
  }

  /** Before this moment, this member ends no lease, if those that are `kept` are renewed. */
  dueAt(kept: ReadonlySet<LeaseId>): number {
    return this.#group.ledTerm === none ? Infinity : this.#times.dueAtExcept(kept);
  }

  /** Does what a renewal of these leases would do here. */
  renew(kept: ReadonlySet<LeaseId>): void {
    const now = this.#group.clock.now();
    if (this.#group.ledTerm !== none) this.#checkpoints.clear([...kept], now).catch(expected);
    else for (const id of kept) this.#times.note(id, now);
  }
}
