// Flap damping for the leadership. A member may be the preferred leader, because of its priority or because of
// a *placement*: the plan by which hosts (processes that run many groups) spread their leaders. If such a
// member took the leadership back as soon as it recovered, one that keeps failing would disturb the group each
// time. So failback is delayed, with exponential backoff.
//
// These delays hold back only handovers, and never an election.
import { assert, type NodeId } from "@quorate/core";
import type { Clock } from "../api/ports.ts";
import { type Backoff, backoffMs } from "../time/backoff.ts";
import { LazyMap } from "../time/lazy-collections.ts";

const tenMinutesMs = 600_000;

/**
 * Every delay before a leadership moves. `docs/internals/leadership.md` says why.
 *
 * A *loss* is the end of a member's leadership by a failure, a cut link or slowness, or its failure to take
 * over. The member's delay begins anew at each failure, and its losses are forgotten ten minutes after the delay
 * has ended. If the member is slow again after it has got the leadership back, its next failback waits for ten
 * minutes.
 *
 * A handover for slowness is *futile* if, 20 s later, the former leader is no worse than the new one. After two
 * of those in a row, further ones wait, and so does the failback to those former leaders.
 */
export interface LeadershipWaits {
  /** How long a member must have been healthy before it leads again, by the number of its losses. */
  readonly afterLosses: Backoff;
  /** How long a group keeps a slow leader, by the number of handovers in a row that did not help. */
  readonly afterFutileHandovers: Backoff;
  /** For how many election timeouts a leader leads before it makes way for a higher priority. */
  readonly afterElectionTimeouts: number;
  /** For how many election timeouts a host must have been back before it is offered the leadership of a group. */
  readonly afterReturnTimeouts: number;
  /** The most election timeouts between offers that a host has not taken. They double from one. */
  readonly afterOffersTimeoutsMax: number;
  /** For how many election timeouts `transferLeadership` overrides the placement of a group on hosts. */
  readonly afterTransferTimeouts: number;
}

/** The values are empirical. `waits.test.ts` holds the first delay after a loss, and the ten minutes. */
export const leadershipWaits: LeadershipWaits = {
  afterLosses: { firstMs: 2000, longestMs: tenMinutesMs },
  afterFutileHandovers: { firstMs: tenMinutesMs, longestMs: 16 * tenMinutesMs },
  afterElectionTimeouts: 10,
  afterReturnTimeouts: 2,
  afterOffersTimeoutsMax: 256,
  afterTransferTimeouts: 600,
};

/** How a member has lost the leadership. */
export type Loss = "failure" | "slowness";

interface Losses {
  count: number;
  /** When the latest loss was counted. */
  lostAt: number;
  wasSlow: boolean;
  /** When the member last failed. The backoff counts from here. */
  failedAt: number;
  /** The end of the fixed delay for a member that has lost the leadership for slowness twice in a row. */
  heldUntil: number;
}

/**
 * Says when a priority or a placement may return the leadership to a member that has lost it. A host has one
 * record for each other host, so one outage is one loss, however many groups it moves.
 */
export class FailbackDelays {
  readonly #clock: Pick<Clock, "now">;
  readonly #processOf: (id: NodeId) => number;
  readonly #losses = new LazyMap<number, Losses>();

  constructor(clock: Pick<Clock, "now">, processOf: (id: NodeId) => number) {
    this.#clock = clock;
    this.#processOf = processOf;
  }

  /** For how many more milliseconds `id` must stay healthy before a failback to it. */
  waitMs(id: NodeId): number {
    const losses = this.#lossesOf(id);
    return losses === undefined ? 0 : Math.max(0, endOfWait(losses) - this.#clock.now());
  }

  /**
   * `id` has lost a leadership that it had from `ledSince` on, or has failed to take one over. A leadership
   * that it already had at its latest loss ended in the same outage, and is not counted again.
   */
  onLoss(id: NodeId, loss: Loss, ledSince: number): void {
    const now = this.#clock.now();
    // This also forgets members that have left the group.
    for (const process of this.#losses.keys()) this.#forgetIfWell(process);
    const losses = this.#lossesOf(id) ?? {
      count: 0,
      lostAt: -Infinity,
      wasSlow: false,
      failedAt: now,
      heldUntil: now,
    };
    this.#losses.set(this.#processOf(id), losses);
    losses.failedAt = now;
    if (ledSince <= losses.lostAt) return;
    losses.count++;
    losses.lostAt = now;
    // A member may be slow only while it leads, which no measurement of a follower would show.
    if (loss === "slowness" && losses.wasSlow) losses.heldUntil = now + tenMinutesMs;
    losses.wasSlow = loss === "slowness";
  }

  /** `id` is unreachable, or has been until now. If it has lately lost a leadership, its delay begins anew. */
  onFailure(id: NodeId): void {
    const losses = this.#lossesOf(id);
    if (losses !== undefined) losses.failedAt = this.#clock.now();
  }

  #lossesOf(id: NodeId): Losses | undefined {
    const process = this.#processOf(id);
    this.#forgetIfWell(process);
    return this.#losses.get(process);
  }

  /** Forgets the losses of a process that has not failed in the ten minutes since its wait ended. */
  #forgetIfWell(process: number): void {
    const losses = this.#losses.get(process);
    if (losses === undefined) return;
    if (this.#clock.now() - endOfWait(losses) > tenMinutesMs) this.#losses.delete(process);
  }
}

function endOfWait({ count, failedAt, heldUntil }: Losses): number {
  assert(count >= 1, "a record begins with a loss");
  return Math.max(failedAt + backoffMs(count, leadershipWaits.afterLosses), heldUntil);
}
