import { RaftError, shownForNumber } from "@quorate/core";
import type { Clock, Timer } from "@quorate/runtime";
import type { Revision, StoreMember } from "@quorate/store";
import type { EtcdRetention } from "../api/options.ts";

/** The longest time between two compactions by age, in milliseconds. */
const intervalMsMax = 3_600_000;
/** The time between two compactions by count, in milliseconds. */
const countIntervalMs = 300_000;
/** How often the revision is noted between two compactions. */
const looksPerInterval = 10;

/** What a compactor works with. */
export interface CompactorDeps {
  readonly store: Pick<StoreMember, "revision" | "compact">;
  readonly clock: Clock;
  readonly isLeader: () => boolean;
}

/** Drops old history from time to time. Every member notes how old revisions are, and the leader compacts. */
export class Compactor {
  readonly #deps: CompactorDeps;
  readonly #retention: EtcdRetention;
  readonly #intervalMs: number;
  /** What the revision was when, oldest first. Only the first may be older than what is to be kept. */
  readonly #marks: { readonly atMs: number; readonly revision: Revision }[] = [];
  #timer: Timer | undefined;
  #dueMs: number;
  #compacted: Revision = 0;

  /** Throws `invalid_options` unless the retention is a whole number of at least 1. */
  constructor(deps: CompactorDeps, retention: EtcdRetention) {
    const amount = "ms" in retention ? retention.ms : retention.revisionCount;
    if (!Number.isSafeInteger(amount) || amount < 1) {
      throw new RaftError(
        "invalid_options",
        `retention must be a whole number from 1: got ${shownForNumber(amount)}`,
      );
    }
    this.#deps = deps;
    this.#retention = retention;
    this.#intervalMs = "ms" in retention ? Math.min(amount, intervalMsMax) : countIntervalMs;
    this.#dueMs = deps.clock.now() + this.#intervalMs;
    this.#look();
  }

  close(): void {
    this.#timer?.cancel();
  }

  #look(): void {
    const { clock, isLeader } = this.#deps;
    this.#timer = clock.setTimer(Math.ceil(this.#intervalMs / looksPerInterval), () =>
      this.#look(),
    );
    const nowMs = clock.now();
    const revision = this.#oldestToKeep(nowMs);
    if (nowMs < this.#dueMs || revision <= this.#compacted || !isLeader()) return;
    this.#dueMs = nowMs + this.#intervalMs;
    void this.#compact(revision);
  }

  /** 0 or less if nothing is old enough to be dropped. */
  #oldestToKeep(nowMs: number): Revision {
    const { revision } = this.#deps.store;
    if (!("ms" in this.#retention)) return revision - this.#retention.revisionCount;
    const marks = this.#marks;
    const untilMs = nowMs - this.#retention.ms;
    if (marks.at(-1)?.revision !== revision) marks.push({ atMs: nowMs, revision });
    while ((marks[1]?.atMs ?? Infinity) <= untilMs) marks.shift();
    return marks[0] !== undefined && marks[0].atMs <= untilMs ? marks[0].revision : 0;
  }

  async #compact(revision: Revision): Promise<void> {
    try {
      await this.#deps.store.compact(revision);
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      if (error.code !== "compacted") {
        this.#dueMs = 0;
        return;
      }
    }
    this.#compacted = revision;
  }
}
