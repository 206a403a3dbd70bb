import type { Clock, Timer } from "@quorate/runtime";
import type { StoreMachine } from "../machine/machine.ts";

/** The effort of one piece of the work, and the pause after it, in milliseconds. */
const pieceEffort = 1000;
const pauseMs = 4;

/**
 * Removes expired keys from this member's tree after a backlog, a little at a time. Nobody waits for
 * this work, so it leaves most of the processor to other calls.
 */
export class Pruner {
  readonly #machine: StoreMachine;
  readonly #clock: Clock;
  #timer: Timer | undefined;

  constructor(machine: StoreMachine, clock: Clock) {
    this.#machine = machine;
    this.#clock = clock;
    machine.prunesAtOnce = false;
  }

  /** Call this when entries were applied. */
  onApplied(): void {
    if (this.#timer === undefined && this.#machine.staleCount > 0) this.#plan();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #plan(): void {
    this.#timer = this.#clock.setTimer(pauseMs, () => {
      this.#timer = undefined;
      if (this.#machine.prune(pieceEffort)) this.#plan();
    });
    this.#timer.keepAlive?.(false);
  }
}
