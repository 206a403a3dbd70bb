import type { Clock, Timer } from "@quorate/runtime";

/** The interval between two checks of the watchdog, in milliseconds. */
const lookMs = 1000;

/**
 * After this many checks in a row without a sign of life, the other side counts as silent. Time is counted in
 * checks, so it stands still while this side is blocked.
 */
export const silentSeconds = 10;

/** What a watchdog does about the other side of its link. */
export interface WatchdogActions {
  /** Asks the other side for a sign of life. */
  ping(): void;
  onSilence(): void;
}

/**
 * Notices when the other side of a link stops responding while calls wait for it. A side that responds
 * enforces the deadline of each call itself, and only it knows what became of the call. So calls need no
 * timers of their own, and this one keeps the process alive for them.
 */
export class Watchdog {
  readonly #clock: Clock;
  readonly #actions: WatchdogActions;
  #callCount = 0;
  #silentCount = 0;
  #timer: Timer | undefined;

  constructor(clock: Clock, actions: WatchdogActions) {
    this.#clock = clock;
    this.#actions = actions;
  }

  onCall(): void {
    if (++this.#callCount > 1) return;
    this.#silentCount = 0;
    if (this.#timer === undefined) this.#wait();
    else this.#timer.keepAlive?.(true);
  }

  onSettled(): void {
    if (--this.#callCount === 0) this.#timer?.keepAlive?.(false);
  }

  onHeard(): void {
    this.#silentCount = 0;
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #wait(): void {
    this.#timer = this.#clock.setTimer(lookMs, () => {
      this.#timer = undefined;
      if (this.#callCount === 0) return;
      this.#wait();
      if (++this.#silentCount > silentSeconds) this.#actions.onSilence();
      else if (this.#silentCount > 1) this.#actions.ping();
    });
  }
}
