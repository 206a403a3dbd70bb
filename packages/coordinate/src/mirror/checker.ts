import { RaftError } from "@quorate/core";
import { type Routine, routinely, type Timer } from "@quorate/runtime";
import type { Connection } from "../front/connection.ts";
import type { Tracker } from "./tracker.ts";

/** The time from the end of one check of all mirrors to the next, in milliseconds. */
const pauseMs = 2000;
/** How many mirrors a store may have. */
const mirrorCountMax = 1000;

/**
 * Checks all mirrors of a store together. A call keeps the process alive, and takes long while the group is
 * out of reach. So there must be times in which no mirror makes one.
 */
export class MirrorChecker {
  readonly #connection: Connection;
  readonly #trackers = new Set<Tracker>();
  /**
   * The timer of the next check. It stays set while that check runs, so that no second one is
   * planned.
   */
  #timer: Timer | undefined;
  readonly #routine: Routine = {
    asks: true,
    until: () => ([...this.#trackers].every(({ freshness }) => freshness.isCurrent) ? Infinity : 0),
    onSkipped: (ms) => this.#trackers.forEach(({ freshness }) => freshness.onSkipped(ms)),
  };

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Returns what closes `tracker`, as closing the store does. Throws `busy` or `closed`. */
  add(tracker: Tracker): () => void {
    const connection = this.#connection;
    if (this.#trackers.size >= mirrorCountMax) {
      const remedy = "make each one once, when the program starts, or close it after use";
      throw new RaftError("busy", `${mirrorCountMax} mirrors are open: ${remedy}`);
    }
    const close = (): void => {
      unlisten();
      tracker.close();
      connection.mirrors.delete(tracker);
      this.#trackers.delete(tracker);
      if (this.#trackers.size > 0) return;
      this.#timer?.cancel();
      this.#timer = undefined;
    };
    const unlisten = connection.onClose(close);
    connection.mirrors.add(tracker);
    this.#trackers.add(tracker);
    if (this.#timer === undefined) this.#plan();
    return close;
  }

  #plan(): void {
    const check = async (): Promise<void> => {
      await Promise.all(Array.from(this.#trackers, (tracker) => tracker.onCheckDue()));
      if (this.#timer === timer) this.#plan();
    };
    const timer = this.#connection.platform.clock.setTimer(pauseMs, () => void check());
    timer.keepAlive?.(false);
    this.#timer = routinely(timer, this.#routine);
  }
}
