import type { Clock, Timer } from "@quorate/runtime";
import type { StoreMachine } from "../machine/machine.ts";

/** The effort of one piece of the work on an idle member, and on the busiest. */
const pieceEffortMin = 250;
const pieceEffortMax = 1000;
/** The effort that each new revision adds to a piece, so that keys leave faster than new ones come. */
const effortPerRevision = 2;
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
    const { revision } = this.#machine;
    this.#timer = this.#clock.setTimer(pauseMs, () => {
      this.#timer = undefined;
      const addedEffort = effortPerRevision * Math.max(0, this.#machine.revision - revision);
      if (this.#machine.prune(Math.min(pieceEffortMin + addedEffort, pieceEffortMax))) this.#plan();
    });
    this.#timer.keepAlive?.(false);
  }
}
