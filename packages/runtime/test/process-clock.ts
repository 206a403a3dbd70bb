import type { Clock, Timer } from "@quorate/runtime";

/**
 * The clock of one process in memory, which stands for its event loop. The process is in one of three states:
 *
 * - running: callbacks run when they are due. `pause` and `block` lead to paused.
 * - paused: callbacks queue up, and run in order when the last pause has ended.
 * - dead: callbacks are dropped. `kill` leads here from both other states, and nothing leads back.
 */
export class ProcessClock implements Clock {
  /** How many timers have fired. A test may reset the count. */
  firedCount = 0;
  readonly #shared: Clock;
  readonly #timers = new Set<Timer>();
  readonly #queued: (() => void)[] = [];
  #pauseCount = 0;
  #blockedUntilMs = -Infinity;
  #suspendedMs = 0;
  #rate = 1;
  /** The shared time at which the rate was last set, and how far the clock had drifted by then. */
  #rateSince = { atMs: 0, driftMs: 0 };
  #wallAheadMs = 0;
  #isDead = false;

  constructor(shared: Clock) {
    this.#shared = shared;
  }

  get isDead(): boolean {
    return this.#isDead;
  }

  get isPaused(): boolean {
    return this.#pauseCount > 0;
  }

  /** How many timers are set. */
  get timerCount(): number {
    return this.#timers.size;
  }

  /** How much longer `block` holds the process up. */
  get blockedMs(): number {
    return Math.max(0, this.#blockedUntilMs - this.now());
  }

  now(): number {
    return this.#shared.now() + this.#driftMs() - this.#suspendedMs;
  }

  wall(): number {
    return this.#shared.wall() + this.#driftMs() + this.#wallAheadMs;
  }

  /** Lets the clock run `rate` times as fast as the shared one. Timers that are set keep their time. */
  setRate(rate: number): void {
    this.#rateSince = { atMs: this.#shared.now(), driftMs: this.#driftMs() };
    this.#rate = rate;
  }

  /** Sets the time of day forward by `ms`, or back if that is negative. */
  setWall(ms: number): void {
    this.#wallAheadMs += ms;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const fire = (): void => {
      // The timer may have been cancelled while its callback was in the queue.
      if (!this.#timers.delete(timer)) return;
      this.firedCount++;
      callback();
    };
    // Without rounding up, what is left of a delay could be too small to move the shared clock.
    const sharedMs = this.#rate === 1 ? delayMs : Math.ceil(delayMs / this.#rate);
    const timer = this.#shared.setTimer(sharedMs, () => this.dispatch(fire));
    this.#timers.add(timer);
    return { cancel: () => void (this.#timers.delete(timer) && timer.cancel()) };
  }

  defer(callback: () => void): void {
    this.#shared.defer(() => this.dispatch(callback));
  }

  /** Runs, queues or drops `callback`, depending on the state of the process. */
  dispatch(callback: () => void): void {
    if (this.#isDead) return;
    if (this.#pauseCount > 0) this.#queued.push(callback);
    else callback();
  }

  /** Pauses the process until the returned function is called. */
  pause(): () => void {
    this.#pauseCount++;
    return () => {
      this.#pauseCount--;
      for (const callback of this.#queued.splice(0)) this.dispatch(callback);
    };
  }

  /** Pauses the process as a suspended machine does, whose monotonic clock misses that time. */
  suspend(): () => void {
    const [resume, beganAt] = [this.pause(), this.#shared.now()];
    return () => {
      this.#suspendedMs += this.#shared.now() - beganAt;
      resume();
    };
  }

  /** Pauses the process for `ms`. */
  block(ms: number): void {
    this.#blockedUntilMs = Math.max(this.#blockedUntilMs, this.now() + ms);
    this.#shared.setTimer(ms, this.pause());
  }

  kill(): void {
    this.#isDead = true;
  }

  #driftMs(): number {
    const { atMs, driftMs } = this.#rateSince;
    return driftMs + (this.#shared.now() - atMs) * (this.#rate - 1);
  }
}
