import type { Clock, Timer } from "@quorate/runtime";
import { type Life, type Microseconds, type Timeline, usPerMs } from "../ports/timeline.ts";
import type { Machine } from "./machine.ts";

/** The clock of one process: it begins at 0, and runs at the right rate. The time of day is its machine's. */
export class ProcessClock implements Clock {
  /** How many timers are active. */
  timerCount = 0;
  readonly #timeline: Timeline;
  readonly #life: Life;
  readonly #machine: Machine;
  readonly #start: Microseconds;

  constructor(timeline: Timeline, life: Life, machine: Machine) {
    this.#timeline = timeline;
    this.#life = life;
    this.#machine = machine;
    this.#start = timeline.now;
  }

  now(): number {
    return (this.#timeline.now - this.#start) / usPerMs;
  }

  wall(): number {
    return this.#machine.wall();
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    // With a life of its own, a timer that was cancelled is no event.
    const own: Life = { node: this.#life.node, isAlive: true, isPaused: false };
    const cancel = (): void => {
      if (own.isAlive) this.timerCount -= 1;
      own.isAlive = false;
    };
    const fire = (): void => {
      if (!own.isAlive) return;
      cancel();
      callback();
    };
    const delay = Math.max(1, Math.ceil(delayMs * usPerMs));
    this.#timeline.add(delay, "timer", () => this.#timeline.reach(this.#life, "timer", fire), own);
    this.timerCount += 1;
    return { cancel };
  }

  defer(callback: () => void): void {
    this.#timeline.add(1, "defer", callback, this.#life);
  }
}
