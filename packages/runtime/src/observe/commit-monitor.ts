import type { Entry, LogIndex } from "@quorate/core";
import type { Clock } from "../api/ports.ts";
import type { CommittedBatch } from "../api/replica-observer.ts";

/** How many batches are timed at once; further ones are ignored. */
const watchedCountMax = 64;

/** A batch that is not committed yet. */
interface Batch {
  /** The index of its last command. */
  readonly lastIndex: LogIndex;
  readonly entryCount: number;
  readonly beganAt: number;
}

/** Measures how long batches take from being handed to the disk to reaching the state machine. */
export class CommitMonitor {
  readonly #clock: Clock;
  readonly #tell: (batch: CommittedBatch) => void;
  /** In log order. */
  #batches: Batch[] = [];

  constructor(clock: Clock, tell: (batch: CommittedBatch) => void) {
    this.#clock = clock;
    this.#tell = tell;
  }

  /** `entries` were handed to the disk. They replace the log from the index of the first one. */
  written(entries: readonly Entry[]): void {
    const [first] = entries;
    if (first === undefined) return;
    const isOverwritten = (this.#batches.at(-1)?.lastIndex ?? 0) >= first.index;
    if (isOverwritten) {
      this.#batches = this.#batches.filter(({ lastIndex }) => lastIndex < first.index);
    }
    // Only commands reach the state machine.
    const last = entries.findLast(({ kind }) => kind === "command");
    if (last === undefined || this.#batches.length >= watchedCountMax) return;
    this.#batches.push({
      lastIndex: last.index,
      entryCount: entries.length,
      beganAt: this.#clock.now(),
    });
  }

  /** A snapshot replaced the log up to `index`: nobody knows what became of the batches there. */
  restored(index: LogIndex): void {
    this.#batches = this.#batches.filter(({ lastIndex }) => lastIndex > index);
  }

  /** The state machine was given the commands up to `index`. */
  committed(index: LogIndex): void {
    for (;;) {
      const [batch] = this.#batches;
      if (batch === undefined || batch.lastIndex > index) return;
      this.#batches.shift();
      this.#tell({ entryCount: batch.entryCount, ms: this.#clock.now() - batch.beganAt });
    }
  }
}
