import { isTransient, RaftError } from "@quorate/core";
import { type Clock, Roster, type Timer } from "@quorate/runtime";
import type { Connection } from "../front/connection.ts";
import { type Moment, momentOf } from "./moment.ts";
import type { TableReader } from "./table-reader.ts";
import type { Tally } from "./tally.ts";

/** How many counts wait for one timer, and how many may be on their way before calls have to wait. */
const batchCountMax = 2048;
/** How many counts that have failed are sent again at a time. */
const retryCountMax = 256;

/** Counts that are sent together, `delayMs` after the first of them was added. */
interface Batch {
  readonly delayMs: number;
  tallies: Tally[];
  timer?: Timer | undefined;
}

/**
 * Reports to the group the calls that this process has allowed. The raw store packs the increments of one
 * batch into few commands, and applies each at most once.
 *
 * A count waits for at most five seconds, and for at most half of the time that its window has left. It
 * leaves sooner if the share is filling up, or the window may be new.
 */
export class TallySender {
  readonly #clock: Clock;
  readonly #table: TableReader;
  /** Whether the member remembers the outcome of each count by a ticket. */
  readonly #hasTickets: boolean;
  readonly #connection: Connection;
  readonly #soon: Batch = { delayMs: 10, tallies: [] };
  /** The batches, from the one that waits longest. */
  readonly #batches: readonly Batch[] = [
    { delayMs: 5000, tallies: [] },
    { delayMs: 1000, tallies: [] },
    { delayMs: 100, tallies: [] },
    this.#soon,
  ];
  readonly #sending = new Roster<{ readonly ticket: number; readonly sent: Promise<void> }>();
  /** The tallies whose counts wait until the group can be reached again. */
  readonly #failed = new Set<Tally>();
  #retrying: Promise<void> | undefined;

  constructor(connection: Connection, table: TableReader) {
    this.#connection = connection;
    this.#clock = connection.platform.clock;
    this.#hasTickets = connection.platform.writeAfter !== undefined;
    this.#table = table;
  }

  /** The tickets of the counts that are on their way. */
  get tickets(): number[] {
    return this.#sending.all().map(({ ticket }) => ticket);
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
    if (batch.tallies.push(tally) >= batchCountMax) return this.#sendBatch(batch);
    if (batch.timer !== undefined) return;
    batch.timer = this.#clock.setTimer(batch.delayMs, () => this.#sendBatch(batch));
    // A process that runs out of work sends its tallies at once, and need not wait.
    batch.timer.keepAlive?.(false);
  }

  /** Sends now what `tally` has not sent. Then `tally.sent` waits for the answer. */
  send(tally: Tally, now: Moment = momentOf(this.#clock)): void {
    const { key, unsent: by, windowMs: ttlMs } = tally;
    tally.delayMs = undefined;
    const isRepeated = this.#failed.delete(tally);
    if (by === 0) return;
    if (tally.sending === 0) tally.isAwaited = false;
    tally.unsent = 0;
    if (isRepeated && now.nowMs >= tally.endMs) return tally.lose(by, now.nowMs);
    tally.sending += by;
    const settle = (): void => {
      leave();
      tally.sending -= by;
      if (tally.sending === 0) tally.sent = undefined;
    };
    // The calls have passed, so they count whatever the limit. A `max` still marks the key as a window.
    const max = Number.MAX_SAFE_INTEGER;
    const ticket = ++this.#connection.lastTicket;
    const increment = this.#hasTickets ? { key, by, max, ttlMs, ticket } : { key, by, max, ttlMs };
    const sent = this.#connection.raw.increment(increment).then(
      ({ revision, result: { value, lease, leftMs } }) => {
        settle();
        this.#table.onAnswer(revision, now);
        tally.learn({ revision, value, lease, leftMs }, now, this.#clock.now());
      },
      (error: unknown) => {
        settle();
        this.#onFailed(tally, by, error);
      },
    );
    const leave = this.#sending.add({ ticket, sent });
    const earlier = tally.sent;
    tally.sent = earlier === undefined ? sent : earlier.then(() => sent);
  }

  /** Sends the counts that the group has not taken, unless their windows have ended. */
  sendAgain(): void {
    if (this.#failed.size === 0) return;
    this.#retrying ??= this.#retry().finally(() => (this.#retrying = undefined));
  }

  /** Sends all counts for the last time, and waits for the answers. Never rejects. */
  async drain(): Promise<void> {
    this.sendAgain();
    for (const batch of this.#batches) this.#sendBatch(batch);
    await Promise.all([this.#retrying, ...this.#sending.all().map(({ sent }) => sent)]);
  }

  /** Each batch waits for the one before it, so that a group which has just recovered is not flooded. */
  async #retry(): Promise<void> {
    while (this.#failed.size > 0) {
      const some: Tally[] = [];
      for (const tally of this.#failed) if (some.push(tally) === retryCountMax) break;
      for (const tally of some) this.send(tally);
      await Promise.all(some.flatMap(({ sent }) => sent ?? []));
      if (some.some((tally) => this.#failed.has(tally))) return;
    }
  }

  #sendBatch(batch: Batch): void {
    const { tallies, delayMs } = batch;
    batch.timer?.cancel();
    batch.timer = undefined;
    batch.tallies = [];
    const now = momentOf(this.#clock);
    for (const tally of tallies) if (tally.delayMs === delayMs) this.send(tally, now);
  }

  /** A count that may have arrived is not sent again, since a call that counts twice refuses another. */
  #onFailed(tally: Tally, cost: number, error: unknown): void {
    const isPassing = error instanceof RaftError && isTransient(error);
    // The key's next call then asks the group, so that its caller hears of the error.
    if (!isPassing) tally.value = undefined;
    if (!isPassing || error.outcome !== "not-applied" || tally.isAwaited) {
      return tally.lose(cost, this.#clock.now());
    }
    tally.unsent += cost;
    this.#failed.add(tally);
  }
}
