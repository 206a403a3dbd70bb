import { assert } from "@quorate/core";

/** Commands that were admitted together. They are timed as one, so they give one sample of the latency. */
export interface Flight {
  readonly owner: InFlight;
  /** The log index or request id of the last of them, if commands complete in that order. */
  position: number;
  costBytes: number;
  count: number;
  readonly enteredAt: number;
  /** Since when the group has been working on the commands before them, which may be nearly done. */
  readonly begunAt: number;
  /** For how long the oldest of those had been in flight by then. */
  readonly headStartMs: number;
  /** `InFlight.servedBytes` at the time of their admission. Its growth since then is the amount of their sample. */
  readonly servedBefore: number;
  /** The latest latency at the time of their admission, which is that of the round trip before theirs. */
  readonly earlierMs: number;
  /** Whether the window had been drained for them, in order to measure the base latency. */
  readonly isProbe: boolean;
  previous: Flight | undefined;
  next: Flight | undefined;
}

/** Counts the windows that have commands in flight on the same links. They share one initial window. */
export interface SharedPath {
  userCount: number;
}

/**
 * The commands that a `CommandWindow` has admitted, and that have had no answer yet, like the unacknowledged
 * segments of a TCP sender. This base class only keeps the accounts. The window and its `LatencyEstimator` read
 * the fields, and only the methods here write them.
 */
export class InFlight {
  count = 0;
  costBytes = 0;
  /** The cost in bytes of all commands that have been *served* so far: the group has carried them out. */
  servedBytes = 0;
  /** When a flight last left, with or without an answer. */
  doneAt: number = -Infinity;
  /** The ends of the list of flights, which is in the order of admission. */
  first: Flight | undefined;
  last: Flight | undefined;
  /** The flight of a command that has had the window to itself, so that its latency includes no queue. */
  lone: Flight | undefined;
  readonly #path: SharedPath | undefined;

  constructor(path: SharedPath | undefined) {
    this.#path = path;
  }

  /** For how long the oldest command has been in flight. */
  oldestMs(now: number): number {
    return now - (this.first?.enteredAt ?? now);
  }

  /** Begins a flight, which is empty until `join` adds its first command. */
  protected open(now: number, earlierMs: number, isProbe: boolean): Flight {
    const oldestAt = this.first?.enteredAt ?? now;
    const begunAt = Math.max(this.doneAt, oldestAt);
    const flight: Flight = {
      owner: this,
      position: 0,
      costBytes: 0,
      count: 0,
      enteredAt: now,
      begunAt,
      headStartMs: begunAt - oldestAt,
      servedBefore: this.servedBytes,
      earlierMs,
      isProbe,
      previous: this.last,
      next: undefined,
    };
    if (this.last === undefined) this.first = flight;
    else this.last.next = flight;
    this.last = flight;
    return flight;
  }

  /** Adds a command to the latest `flight`. */
  join(flight: Flight, costBytes: number, position: number): void {
    assert(flight === this.last, "a command joins only the latest flight");
    this.lone = this.count === 0 ? flight : undefined;
    flight.position = position;
    flight.costBytes += costBytes;
    flight.count++;
    this.#change(costBytes, 1);
  }

  /** Removes `flight`, whose commands the group has carried out. */
  protected complete(flight: Flight, now: number): void {
    this.servedBytes += flight.costBytes;
    this.drop(flight, now);
  }

  /**
   * Removes `flight` without a sample, as after a refusal, which does no work. Does nothing if `flight` has been
   * removed already, or was admitted under an earlier leader.
   */
  drop(flight: Flight, now: number): void {
    if (flight.count === 0 || flight.owner !== this) return;
    this.#change(-flight.costBytes, -flight.count);
    this.doneAt = now;
    flight.count = 0;
    const { previous, next } = flight;
    if (previous === undefined) this.first = next;
    else previous.next = next;
    if (next === undefined) this.last = previous;
    else next.previous = previous;
    flight.previous = flight.next = undefined;
    assert((this.first === undefined) === (this.count === 0), "each command is in a flight");
    assert(this.count > 0 || this.costBytes === 0, "only commands in flight count as bytes");
  }

  #change(costBytes: number, count: number): void {
    const path = this.#path;
    if (path !== undefined) path.userCount += Math.sign(this.count + count) - Math.sign(this.count);
    this.costBytes += costBytes;
    this.count += count;
    assert(this.count >= 0 && this.costBytes >= 0, "only commands in flight end");
  }
}
