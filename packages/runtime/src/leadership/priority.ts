import type { Ticks } from "@quorate/core";

/** For how many election timeouts a leader leads before it makes way for a higher priority. */
const delayTimeouts = 10;

/** The maximum factor by which the time between two attempts is extended. */
const backoffMax = 64;

/**
 * Says when a leader may make way for a voter with a higher priority. It first leads for ten election
 * timeouts, and waits for twenty after an attempt before it makes another. Each attempt doubles that, up to
 * 640, until there has been none for twice that long. So preferred members that do not stay do little harm.
 */
export class PriorityDelay {
  readonly #delayTicks: Ticks;
  #isLeader = false;
  #leadsTicks: Ticks = 0;
  /** Ticks since the last attempt. */
  #restTicks: Ticks = Number.POSITIVE_INFINITY;
  /** The factor by which to extend the time until the next attempt. */
  #backoff = 1;

  constructor(electionTimeoutTicks: Ticks) {
    this.#delayTicks = delayTimeouts * electionTimeoutTicks;
  }

  /** `count` ticks have passed, in which this node was the leader or not. */
  onTicks(count: Ticks, isLeader: boolean): void {
    this.#leadsTicks = isLeader && this.#isLeader ? this.#leadsTicks + count : 0;
    this.#isLeader = isLeader;
    this.#restTicks += count;
    if (this.#restTicks > 2 * backoffMax * this.#delayTicks) this.#backoff = 1;
  }

  /** Whether it is time to look for another leader. */
  get isDue(): boolean {
    const waitTicks = this.#backoff * this.#delayTicks;
    return this.#leadsTicks >= this.#delayTicks && this.#restTicks >= waitTicks;
  }

  /** An attempt was made, whatever its outcome. */
  onAttempt(): void {
    this.#restTicks = 0;
    this.#backoff = Math.min(backoffMax, 2 * this.#backoff);
  }
}
