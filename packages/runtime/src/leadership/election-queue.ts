// An adaptive concurrency limit on the elections of a *host*, a process that runs replicas of many groups on
// one disk. Its replica of one group is called a *copy*. A vote must be durable before it counts. If hundreds
// of groups began elections at once on a slow disk, each vote would wait behind all the others, and come too
// late.
//
// So a copy needs a permit, its *turn*, before it campaigns, and copies wait for their turns in FIFO order. The
// limit is the number of concurrent writes that the disk can finish in a quarter of an election timeout (or in
// twice the time of a single write, if that is longer), extrapolated from the latest write to any log of the
// host. On a fast disk, it is hundreds or thousands.
//
// The queue delays only new campaigns, and never a write or a vote. Raft allows a campaign to be late, so
// safety is not affected.
import { ignoreError } from "@quorate/core";
import type { Clock } from "../api/ports.ts";
import type { HealthTiming } from "../health/process.ts";

/** A copy that wants to start an election. */
export interface Campaigner {
  /** Whether it still needs a turn. */
  readonly isWaiting: boolean;
  /** Its turn has come. Returns false if it no longer needs one. */
  onTurn(): boolean;
}

/**
 * For what share of an election timeout the writes of elections may delay other writes. The value is empirical.
 * `election-queue.test.ts` fails with four times this value.
 */
const delayShare = 1 / 4;

/** The limit on the writes of elections is never lower, so that the disk has work while votes travel. */
const writeCountMin = 2;

/**
 * For how many ticks a turn counts as a write, unless that write begins sooner. The value is empirical.
 * `election-queue.test.ts` fails with four times this value.
 */
const turnTicks = 2;

/**
 * Against starvation: if no copy has had a turn for this many times the allowed latency of a write, one gets
 * its turn in spite of the limit. The value is empirical. `election-queue.test.ts` fails with four times this value.
 */
const starvationFactor = 16;

/**
 * Lets the copies of a host start their elections in turn, and no faster than its disk finishes them.
 *
 * The limit applies to the writes that elections have under way here, whichever host has started those
 * elections. The writes of running groups are not counted. An election needs no turn after a handover, in a
 * group with a single voter, or in the host's catalog, the group that lists all others.
 */
export class ElectionQueue {
  readonly #clock: Clock;
  readonly #turnMs: number;
  readonly #delayMs: number;
  /** In the order in which they have come. */
  readonly #waiting = new Set<Campaigner>();
  /** When each turn ends, the earliest first. */
  readonly #turns = new Map<Campaigner, number>();
  #lastTurnAt = -Infinity;
  /** How many writes are under way, and how many of those belong to elections. */
  #writeCount = 0;
  #electionWriteCount = 0;
  #electionWriteCountMax = writeCountMin;
  /** The disk's base latency: how long a write takes that waits for no other. */
  #baseLatencyMs = 0;

  constructor(clock: Clock, { tickMs, electionTimeoutTicks }: HealthTiming) {
    this.#clock = clock;
    this.#turnMs = turnTicks * tickMs;
    this.#delayMs = delayShare * electionTimeoutTicks * tickMs;
  }

  /** Returns whether `copy` has a turn. It gets one if the limit allows it, and no other copy waits. */
  take(copy: Campaigner): boolean {
    this.#endTurns();
    if (this.#turns.has(copy)) return true;
    if (!this.#hasCapacity()) return false;
    // Copies that have found a leader may be idle by now, and then no tick has taken them out of the queue.
    for (const other of this.#waiting) {
      if (other === copy) continue;
      if (other.isWaiting) return false;
      this.#waiting.delete(other);
    }
    this.#waiting.delete(copy);
    this.#give(copy);
    return true;
  }

  /** Lets `copy` wait for a turn. If it waits already, it keeps its place. */
  join(copy: Campaigner): void {
    this.#waiting.add(copy);
  }

  leave(copy: Campaigner): void {
    this.#waiting.delete(copy);
    this.#turns.delete(copy);
  }

  /** Gives turns to the copies that wait, as far as the limit allows. */
  advance(): void {
    if (this.#waiting.size === 0) return;
    this.#endTurns();
    for (const copy of this.#waiting) {
      if (!this.#hasCapacity()) return;
      this.#waiting.delete(copy);
      if (copy.onTurn()) this.#give(copy);
    }
  }

  /** `copy` has begun `write`. If that belongs to an election, it takes the place of the copy's turn. */
  onWrite(copy: Campaigner, write: Promise<unknown>, isOfElection: boolean): void {
    const begunAt = this.#clock.now();
    const count = ++this.#writeCount;
    if (isOfElection) {
      this.#turns.delete(copy);
      this.#electionWriteCount += 1;
    }
    const onEnded = (): void => {
      this.#writeCount -= 1;
      if (isOfElection) this.#electionWriteCount -= 1;
      this.#measure(count, this.#clock.now() - begunAt);
      this.advance();
    };
    write.then(onEnded, onEnded).catch(ignoreError);
  }

  /** The disk has taken `ms` for a write, which was the last of `count` that were under way. */
  #measure(count: number, ms: number): void {
    if (count === 1 || ms < this.#baseLatencyMs) this.#baseLatencyMs = ms;
    const fitting = ms > 0 ? (count * this.#allowedMs()) / ms : Infinity;
    this.#electionWriteCountMax = Math.max(writeCountMin, fitting);
  }

  /** How long a write may take. A disk that is slow for each write may still do many of them at once. */
  #allowedMs(): number {
    return Math.max(this.#delayMs, 2 * this.#baseLatencyMs);
  }

  #hasCapacity(): boolean {
    if (this.#electionWriteCount + this.#turns.size + 1 <= this.#electionWriteCountMax) return true;
    // Otherwise a few writes that hang, or the candidates of other hosts, could stop all elections here.
    return this.#clock.now() - this.#lastTurnAt >= starvationFactor * this.#allowedMs();
  }

  #give(copy: Campaigner): void {
    this.#lastTurnAt = this.#clock.now();
    this.#turns.set(copy, this.#lastTurnAt + this.#turnMs);
  }

  /** Ends the turns that have led to no write, since the voters have refused or ignored the pre-vote. */
  #endTurns(): void {
    const now = this.#clock.now();
    for (const [copy, endsAt] of this.#turns) {
      if (endsAt > now) return;
      this.#turns.delete(copy);
    }
  }
}
