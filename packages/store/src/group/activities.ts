import { type Clock, Roster, type Timer } from "@quorate/runtime";

/**
 * The reason why a process must keep running.
 *
 * - `waiting`: the process waits for a change, a lock or the next run of a job, or it has a lease that it
 *   renews.
 * - `working`: the user's code runs under a lease, and will end by itself.
 * - `stopping`: work has been told to end, or its leases are about to be revoked.
 *
 * A process that is `working` or `stopping` needs a majority of the group to stay up.
 */
export type Activity = "waiting" | "working" | "stopping";

/**
 * The delay of the timer that keeps the process alive. The timer is set again when it fires, so any long delay
 * does.
 */
const dayMs = 24 * 60 * 60 * 1000;

/**
 * Counts what the application has in progress on one store, such as watches, locks and runs of jobs. This
 * reference count has two uses:
 *
 * - While it is above zero, a timer keeps the process alive. So a program may end by itself only when it is
 *   idle.
 * - `Departure` reports `isStopping` and `workingSince` to members that want to shut down, which then keep
 *   voting until this process no longer needs a majority.
 */
export class Activities {
  readonly #clock: Clock;
  /** The `working` activities, in the order in which they began. */
  readonly #working = new Roster<{ readonly since: number }>();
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

  /** When the oldest `working` activity began, or undefined if there is none. */
  get workingSince(): number | undefined {
    return this.#working.all()[0]?.since;
  }

  /** Registers an activity, which lasts until the returned function is first called. */
  readonly hold = (activity: Activity): (() => void) => {
    const leave =
      activity === "working" ? this.#working.add({ since: this.#clock.now() }) : undefined;
    if (activity === "stopping") this.#stoppingCount += 1;
    if (++this.#count === 1) this.#keepAlive();
    let isHeld = true;
    return () => {
      if (!isHeld) return;
      isHeld = false;
      leave?.();
      if (activity === "stopping") this.#stoppingCount -= 1;
      if (--this.#count === 0) this.#timer?.cancel();
    };
  };

  /**
   * Records that the store has ended. Work that continues regardless no longer keeps the process
   * alive.
   */
  end(): void {
    this.#isOver = true;
    this.#timer?.cancel();
  }

  #keepAlive(): void {
    if (!this.#isOver) this.#timer = this.#clock.setTimer(dayMs, () => this.#keepAlive());
  }
}
