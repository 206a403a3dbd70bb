import { at, type Entry } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import type { Timer } from "../api/ports.ts";
import { BatchSize } from "./batch-size.ts";

/** A state machine that blocks may take this many times as long as the pauses between its calls. */
const workPerPause = 20;

/** A state machine that has applied nothing for this long is idle, in milliseconds. */
const idleMs = 250;

/** For how long a call that has blocked the loop is remembered, in milliseconds. */
const memoryMs = 15_000;

/** A call that has blocked the loop. */
interface Block {
  readonly ms: number;
  readonly endedAt: number;
}

/**
 * Shares the event loop between the state machine and the rest of the replica. It measures the calls of
 * `apply`, limits their size, and pauses the state machine after it has blocked the loop for a time slice.
 *
 * The pause is a timer, and not a single iteration of the event loop, because a heartbeat or a write takes several
 * iterations.
 */
export class ApplyPace {
  readonly batchSize: BatchSize;
  readonly #sliceMs: number;
  readonly #components: ComponentsWith<"leadership">;
  /** When the latest call began or ended. */
  #markMs = 0;
  /** For how long recent calls have blocked the loop, less what the time between them has made up for. */
  #blockedMs = 0;
  #hasLoopTurned = false;
  #appliedAt = 0;
  #totalMs = 0;
  /** The two longest of the recent calls, the longer one first. */
  #longest: readonly Block[] = [];
  #pause: Timer | undefined;
  #isStopped = false;
  readonly #onLoopTurned = (): void => {
    this.#hasLoopTurned = true;
  };

  constructor(components: ComponentsWith<"leadership">, sliceMs: number) {
    this.batchSize = new BatchSize(sliceMs);
    this.#sliceMs = sliceMs;
    this.#components = components;
  }

  /** Whether the state machine must not be called now. */
  get isPaused(): boolean {
    return this.#pause !== undefined;
  }

  /** The time that all finished calls of `apply` have taken, in milliseconds. */
  get totalMs(): number {
    return this.#totalMs;
  }

  /**
   * For how long the state machine has lately blocked the loop more than once; 0 if it has not. A single
   * long call may be a pause of the whole process.
   */
  get repeatedBlockMs(): number {
    const [first, second] = this.#longest;
    if (first === undefined || second === undefined) return 0;
    const agoMs = this.#components.clock.now() - Math.max(first.endedAt, second.endedAt);
    return agoMs < memoryMs ? second.ms : 0;
  }

  /** Returns the most commands for the next call of `apply`, of the `count` that wait. */
  limit(count: number): number {
    if (count === 1) return count;
    if (this.#components.clock.now() - this.#appliedAt > idleMs) this.batchSize.onIdle();
    return Math.min(count, this.batchSize.countMax);
  }

  /**
   * Whether the next call is left to the replica's next pass over the core's Readys, which this asks for. That is so
   * if more than the `queued` entries can be applied, which the core has held back for `applyBytesMax`. A call with
   * only the queued ones might take as long as one with all of them.
   */
  waitsForMore(queued: readonly Entry[]): boolean {
    const { node, loop } = this.#components;
    const { index } = at(queued, queued.length - 1);
    if (node.commitIndex <= index || node.status().persistedIndex <= index) return false;
    loop.wake();
    return true;
  }

  /** A call of `apply`, or a series of queries, begins. */
  begin(): void {
    const now = this.#components.clock.now();
    this.#blockedMs = Math.max(0, this.#blockedMs - workPerPause * (now - this.#markMs));
    this.#markMs = now;
    this.#hasLoopTurned = false;
  }

  /** `apply` has returned a promise. It still blocks the loop if it awaits only work that is synchronous. */
  onPromised(): void {
    this.#components.clock.defer(this.#onLoopTurned);
  }

  /** The call of `apply` with `count` commands has ended. */
  onApplied(count: number): void {
    const now = this.#components.clock.now();
    const ms = Math.max(0, now - this.#markMs);
    this.#markMs = now;
    this.#appliedAt = now;
    this.#totalMs += ms;
    this.#components.leadership.own.health.onApplied(ms, now);
    this.batchSize.onCall(count, ms, !this.#hasLoopTurned);
    this.#blockedMs = this.#hasLoopTurned ? 0 : this.#blockedMs + ms;
    // A call of the largest size takes a little less than a slice, and must still be followed by a pause.
    if (this.#blockedMs >= 0.75 * this.#sliceMs) this.#pauseAfter(ms, now);
  }

  /** A query has returned. Returns whether the series may go on; if not, a pause has begun. */
  onQueried(): boolean {
    const now = this.#components.clock.now();
    if (now - this.#markMs < this.#sliceMs) return true;
    this.#pauseAfter(now - this.#markMs, now);
    return false;
  }

  stop(): void {
    this.#isStopped = true;
    this.#pause?.cancel();
  }

  #pauseAfter(ms: number, now: number): void {
    if (this.#isStopped) return;
    const recent = this.#longest.filter(({ endedAt }) => now - endedAt < memoryMs);
    this.#longest = [...recent, { ms, endedAt: now }].sort((a, b) => b.ms - a.ms).slice(0, 2);
    this.#blockedMs = 0;
    this.#pause?.cancel();
    this.#pause = this.#components.clock.setTimer(this.#sliceMs / workPerPause, () => {
      this.#pause = undefined;
      this.#components.loop.wake();
    });
  }
}
