import type { NodeId } from "@quorate/core";
import type { Clock } from "../api/ports.ts";
import { type Backoff, backoffMs } from "../time/backoff.ts";
import { LazyMap } from "../time/lazy-collections.ts";

/** How long a member must have been well before it leads again, after its first loss and at most. */
const waits: Backoff = { firstMs: 2000, longestMs: 600_000 };

/** How a member has lost the leadership. */
export type Loss = "failure" | "slowness";

interface Losses {
  count: number;
  /** When the latest loss was counted. */
  lostAt: number;
  wasSlow: boolean;
  failedAt: number;
  heldUntil: number;
}

/**
 * Says when a priority or a placement may return the leadership to a member that has lost it. A host has one
 * record for each other host, so one outage is one loss, however many groups it moves.
 */
export class ReturnWaits {
  readonly #clock: Pick<Clock, "now">;
  readonly #processOf: (id: NodeId) => number;
  readonly #losses = new LazyMap<number, Losses>();

  constructor(clock: Pick<Clock, "now">, processOf: (id: NodeId) => number) {
    this.#clock = clock;
    this.#processOf = processOf;
  }

  /** For how many milliseconds `id` must go on being well. */
  waitMs(id: NodeId): number {
    const losses = this.#lossesOf(id);
    if (losses === undefined) return 0;
    const wellAt = losses.failedAt + backoffMs(losses.count, waits);
    return Math.max(0, Math.max(wellAt, losses.heldUntil) - this.#clock.now());
  }

  /**
   * `id` has lost a leadership that it had from `ledSince` on, or has failed to take one over. One that it
   * already had at its latest loss belongs to the same outage.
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
    if (loss === "slowness" && losses.wasSlow) losses.heldUntil = now + waits.longestMs;
    losses.wasSlow = loss === "slowness";
  }

  /** `id` is out of reach, or has been until now. If it has lately lost a leadership, it waits anew. */
  onFailure(id: NodeId): void {
    const losses = this.#lossesOf(id);
    if (losses !== undefined) losses.failedAt = this.#clock.now();
  }

  #lossesOf(id: NodeId): Losses | undefined {
    const process = this.#processOf(id);
    this.#forgetIfWell(process);
    return this.#losses.get(process);
  }

  /** Losses are forgotten ten good minutes after their wait has ended. */
  #forgetIfWell(process: number): void {
    const losses = this.#losses.get(process);
    if (losses === undefined) return;
    const endedAt = Math.max(losses.failedAt + backoffMs(losses.count, waits), losses.heldUntil);
    if (this.#clock.now() - endedAt > waits.longestMs) this.#losses.delete(process);
  }
}
