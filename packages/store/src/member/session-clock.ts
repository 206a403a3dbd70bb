import type { Clock, Timer } from "@quorate/runtime";

/**
 * The clock of a member's session. After `stop`, every timer fires at once. So a write that waits
 * to be repeated learns that the replica has ended, and no timer outlasts the member.
 */
export class SessionClock implements Clock {
  readonly #clock: Clock;
  readonly #waiting = new Map<() => void, Timer | undefined>();
  #isStopped = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  now(): number {
    return this.#clock.now();
  }

  wall(): number {
    return this.#clock.wall();
  }

  defer(callback: () => void): void {
    this.#clock.defer(callback);
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const fire = (): void => {
      if (this.#waiting.delete(fire)) callback();
    };
    this.#waiting.set(fire, this.#isStopped ? undefined : this.#clock.setTimer(delayMs, fire));
    if (this.#isStopped) this.defer(fire);
    return {
      cancel: () => {
        this.#waiting.get(fire)?.cancel();
        this.#waiting.delete(fire);
      },
    };
  }

  stop(): void {
    this.#isStopped = true;
    for (const [fire, timer] of this.#waiting) {
      timer?.cancel();
      this.defer(fire);
    }
  }
}
