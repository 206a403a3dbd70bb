import type { Clock, Timer } from "@quorate/runtime";

/**
 * Why a process must go on.
 *
 * - It is `waiting` for the group: for a change, a lock or a slot, or with a lease that it renews.
 * - It is `working`: code of the user's runs under a lease, and ends by itself.
 * - It is `stopping`: work was told to end, or its leases are about to be revoked.
 *
 * The last two need a majority of the group to stay.
 */
export type Activity = "waiting" | "working" | "stopping";

const dayMs = 24 * 60 * 60 * 1000;

/** What is under way on one store. While anything is, a timer keeps the process alive. */
export class Activities {
  readonly #clock: Clock;
  /** In the order in which they began. */
  readonly #working = new Set<{ readonly since: number }>();
  #stoppingCount = 0;
  #count = 0;
  #timer: Timer | undefined;
  #isOver = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isStopping(): boolean {
    return this.#stoppingCount > 0;
  }

  /** When the oldest work began; undefined if there is none. */
  get workingSince(): number | undefined {
    return this.#working.values().next().value?.since;
  }

  /** Says that something is under way, until the returned function is first called. */
  readonly hold = (activity: Activity): (() => void) => {
    const work = activity === "working" ? { since: this.#clock.now() } : undefined;
    if (work !== undefined) this.#working.add(work);
    if (activity === "stopping") this.#stoppingCount += 1;
    if (++this.#count === 1) this.#keepAlive();
    let isHeld = true;
    return () => {
      if (!isHeld) return;
      isHeld = false;
      if (work !== undefined) this.#working.delete(work);
      if (activity === "stopping") this.#stoppingCount -= 1;
      if (--this.#count === 0) this.#timer?.cancel();
    };
  };

  /** The store has ended. Work that ignores this no longer keeps the process alive. */
  end(): void {
    this.#isOver = true;
    this.#timer?.cancel();
  }

  #keepAlive(): void {
    if (!this.#isOver) this.#timer = this.#clock.setTimer(dayMs, () => this.#keepAlive());
  }
}
