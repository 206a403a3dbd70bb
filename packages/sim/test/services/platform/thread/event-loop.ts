import type { SkewedClock } from "../../../../src/whole/ports/skewed-clock.ts";
import {
  type Life,
  type Microseconds,
  type Timeline,
  usPerMs,
} from "../../../../src/whole/ports/timeline.ts";

/** The event loop of one thread, which can be blocked while those of other threads go on. */
export class EventLoop {
  readonly life: Life;
  readonly clock: SkewedClock;
  readonly #timeline: Timeline;
  #blockedUntil: Microseconds = 0;

  constructor(timeline: Timeline, life: Life, clock: SkewedClock) {
    this.#timeline = timeline;
    this.life = life;
    this.clock = clock;
  }

  /** When the latest block ends, or `Infinity` after `halt`. */
  get blockedUntil(): Microseconds {
    return this.#blockedUntil;
  }

  /** Returns the event loop of a second thread in the same process. */
  fork(): EventLoop {
    const life = { ...this.life };
    return new EventLoop(this.#timeline, life, this.clock.fork(life));
  }

  /** Blocks the loop for `ms` more. Unless a later block prolongs this one, calls `onResumed` at its end. */
  block(ms: number, onResumed?: () => void): void {
    const timeline = this.#timeline;
    if (this.#blockedUntil === Infinity) return;
    const until = (this.#blockedUntil = Math.max(timeline.now, this.#blockedUntil) + ms * usPerMs);
    this.life.isPaused = true;
    timeline.add(until - timeline.now, "world", () => {
      if (this.#blockedUntil !== until) return;
      onResumed?.();
      this.clock.resume();
      timeline.resume(this.life);
    });
  }

  /** Blocks the loop for ever. */
  halt(): void {
    this.#blockedUntil = Infinity;
    this.life.isPaused = true;
  }
}
