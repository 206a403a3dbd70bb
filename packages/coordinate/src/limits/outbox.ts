import { isTransient, RaftError } from "@quorate/core";
import type { Clock, Timer } from "@quorate/runtime";
import type { RawStore } from "@quorate/store";
import type { Connection } from "../front/connection.ts";
import { Roster } from "../front/roster.ts";
import type { Tallies, Tally } from "./tallies.ts";

/** How many counts wait for one timer, and how many may be on their way before calls have to wait. */
const batchCountMax = 2048;

/** Counts that are sent together, `delayMs` after the first of them was added. */
interface Batch {
  readonly delayMs: number;
  tallies: Tally[];
  timer?: Timer | undefined;
}

/**
 * Reports to the group the calls that this process has allowed. The raw store packs the increments of one
 * batch into few commands, and applies each at most once.
 */
export class Outbox {
  readonly #raw: RawStore;
  readonly #clock: Clock;
  readonly #tallies: Tallies;
  readonly #soon: Batch = { delayMs: 10, tallies: [] };
  /** The batches, from the one that waits longest. */
  readonly #batches: readonly Batch[] = [
    { delayMs: 1000, tallies: [] },
    { delayMs: 100, tallies: [] },
    this.#soon,
  ];
  readonly #sending = new Roster<Promise<void>>();
  #isDraining = false;

  constructor({ raw, platform }: Connection, tallies: Tallies) {
    this.#raw = raw;
    this.#clock = platform.clock;
    this.#tallies = tallies;
  }

  /** Whether the group counts more slowly than calls arrive. */
  get isFull(): boolean {
    return this.#sending.size > batchCountMax;
  }

  /** Sends what `tally` has not sent within `withinMs`, or with the earliest batch. */
  schedule(tally: Tally, withinMs: number): void {
    const batch = this.#batches.find(({ delayMs }) => delayMs <= withinMs) ?? this.#soon;
    if (tally.delayMs !== undefined && tally.delayMs <= batch.delayMs) return;
    tally.delayMs = batch.delayMs;
    if (batch.tallies.push(tally) >= batchCountMax) this.#sendBatch(batch);
    else batch.timer ??= this.#clock.setTimer(batch.delayMs, () => this.#sendBatch(batch));
  }

  /** Sends now what `tally` has not sent. Then `tally.sent` waits for the answer. */
  send(tally: Tally): void {
    const { key, unsent: by, windowMs: ttlMs } = tally;
    tally.delayMs = undefined;
    if (by === 0) return;
    tally.unsent = 0;
    tally.sending += by;
    const sentMs = this.#clock.now();
    const settle = (): void => {
      leave();
      tally.sending -= by;
      if (tally.sending === 0) tally.sent = undefined;
    };
    // The calls have passed, so they count whatever the limit. A `max` still marks the key as a window.
    const sent = this.#raw.increment({ key, by, ttlMs, max: Number.MAX_SAFE_INTEGER }).then(
      ({ revision, result: { value, lease, leftMs } }) => {
        settle();
        this.#tallies.reach(revision);
        tally.learn({ revision, value, lease, leftMs }, sentMs, this.#clock.now());
      },
      (error: unknown) => {
        settle();
        this.#onFailed(tally, by, error);
      },
    );
    const leave = this.#sending.add(sent);
    const earlier = tally.sent;
    tally.sent = earlier === undefined ? sent : earlier.then(() => sent);
  }

  /** Sends all counts for the last time, and waits for the answers. Never rejects. */
  async drain(): Promise<void> {
    this.#isDraining = true;
    for (const batch of this.#batches) this.#sendBatch(batch);
    await Promise.all(this.#sending.all());
  }

  #sendBatch(batch: Batch): void {
    const { tallies, delayMs } = batch;
    batch.timer?.cancel();
    batch.timer = undefined;
    batch.tallies = [];
    for (const tally of tallies) if (tally.delayMs === delayMs) this.send(tally);
  }

  /** A count that may have arrived is not sent again, since a call that counts twice refuses another. */
  #onFailed(tally: Tally, cost: number, error: unknown): void {
    const nowMs = this.#clock.now();
    const mayRepeat =
      error instanceof RaftError && error.outcome === "not-applied" && isTransient(error);
    if (!mayRepeat || this.#isDraining || nowMs >= tally.endMs) return tally.lose(cost, nowMs);
    tally.unsent += cost;
    this.schedule(tally, tally.endMs - nowMs);
  }
}
