import { type LogIndex, origin, type Term } from "@quorate/core";
import type { Timer } from "../api/ports.ts";
import type { ComponentsWith } from "../base/components.ts";
import type { ExclusiveTask } from "../state/apply-queue.ts";
import type { DigestTaker } from "./taker.ts";

/** How often the timer looks at the applied index, in milliseconds. */
const periodMs = 5000;

/**
 * Adds digests by time to those at the agreed indexes, so that a group with few writes compares its states too.
 * Members exchange nothing about this, and their timers have different phases. They still choose common indexes:
 *
 * - An index at which the state has rested for a whole period gets a digest. A member that restarts, lags or
 *   has to wait for its budget takes that digest later, and the others still have theirs.
 * - While entries keep coming, an index gets a digest if it is divisible by a higher power of two than any other
 *   since the beginning of the previous period. An index for which that holds over two periods is chosen by
 *   every member. At a steady rate, one comes at least every four periods.
 *
 * The timer runs only until the last state has a digest.
 */
export class DigestTimer {
  readonly #components: ComponentsWith<"state">;
  readonly #taker: DigestTaker;
  readonly #isWanted: (index: LogIndex) => boolean;
  /** The last entry that the state machine has applied. */
  #index: LogIndex;
  #term: Term;
  /** The applied index when the previous period began, and when the present one did. */
  #previousMark: LogIndex;
  #mark: LogIndex;
  #timer: Timer | undefined;
  #isStopped = false;
  readonly #restTask: ExclusiveTask = { run: () => this.#takeAtRest(), onStopped: () => {} };

  /** `isWanted` says whether a digest at an index would be new, and whether any member could compare it. */
  constructor(
    components: ComponentsWith<"state">,
    taker: DigestTaker,
    isWanted: (index: LogIndex) => boolean,
  ) {
    const { node } = components;
    const isJoining = node.confState.voters.length === 0;
    const { index, term } = isJoining ? origin : node.snapshotPoint();
    this.#components = components;
    this.#taker = taker;
    this.#isWanted = isWanted;
    this.#index = this.#mark = this.#previousMark = index;
    this.#term = term;
  }

  /** The state with which the replica starts may differ from the one that it had before. */
  start(): void {
    this.onApplied(this.#index, this.#term);
  }

  /** The state has reached `index`, by a batch of entries or by a restore. Returns whether that index is chosen. */
  onApplied(index: LogIndex, term: Term): boolean {
    const { restIndex } = this.#components.state.queue;
    this.#index = index;
    this.#term = term;
    if (this.#timer === undefined) this.#arm(periodMs);
    if (index >= restIndex) this.#chooseNext();
    return index === restIndex && this.#isWanted(index);
  }

  /** The digest at `index` is known. */
  onTaken(index: LogIndex): void {
    if (index === this.#index && index === this.#previousMark) this.#cancel();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  #chooseNext(): void {
    let stride = 1;
    while (Math.floor(this.#index / stride) * stride > this.#previousMark) stride *= 2;
    this.#components.state.queue.restIndex = (Math.floor(this.#index / stride) + 1) * stride;
  }

  #onPeriod(): void {
    this.#timer = undefined;
    this.#previousMark = this.#mark;
    this.#mark = this.#index;
    this.#chooseNext();
    if (this.#index !== this.#previousMark) this.#arm(periodMs);
    else if (this.#isWanted(this.#index)) this.#components.state.interrupt(this.#restTask);
  }

  #takeAtRest(): void | Promise<void> {
    // Entries that were applied meanwhile have started the timer.
    if (this.#timer !== undefined || !this.#isWanted(this.#index)) return;
    const waitMs = this.#taker.waitMs();
    // If the digest is skipped, the next period tries again.
    this.#arm(waitMs > 0 ? waitMs : periodMs);
    if (waitMs === 0) return this.#taker.take(this.#index, this.#term, "at-rest");
  }

  #arm(ms: number): void {
    if (this.#isStopped) return;
    this.#timer = this.#components.loop.after(ms, () => this.#onPeriod());
    this.#timer.keepAlive?.(false);
  }

  #cancel(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
