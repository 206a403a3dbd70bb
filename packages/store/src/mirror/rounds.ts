import { RaftError } from "@quorate/core";
import { type Routine, routinely, type Timer } from "@quorate/runtime";
import type { Connection } from "../front/connection.ts";
import type { Follower } from "./follower.ts";

/** The time from the end of a round of checks to the next, in milliseconds. */
const pauseMs = 2000;
/** How many mirrors a store may have. */
const mirrorCountMax = 1000;

const ofConnection = new WeakMap<Connection, Rounds>();

/**
 * Checks all mirrors of a store together. A call keeps the process alive, and takes long while the group is
 * out of reach. So there must be times in which no mirror makes one.
 */
export class Rounds {
  readonly #connection: Connection;
  readonly #followers = new Set<Follower>();
  /** Stays during the round that it begins. */
  #timer: Timer | undefined;
  readonly #routine: Routine = {
    asks: true,
    until: () => ([...this.#followers].every(({ standing }) => standing.isCurrent) ? Infinity : 0),
    onSkipped: (ms) => this.#followers.forEach(({ standing }) => standing.onSkipped(ms)),
  };

  private constructor(connection: Connection) {
    this.#connection = connection;
  }

  static of(connection: Connection): Rounds {
    const rounds = ofConnection.get(connection) ?? new Rounds(connection);
    ofConnection.set(connection, rounds);
    return rounds;
  }

  /** Returns what closes `follower`, as closing the store does. Throws `busy` or `closed`. */
  add(follower: Follower): () => void {
    const connection = this.#connection;
    if (this.#followers.size >= mirrorCountMax) {
      const remedy = "make each one once, when the program starts, or close it after use";
      throw new RaftError("busy", `${mirrorCountMax} mirrors are open: ${remedy}`);
    }
    const close = (): void => {
      unlisten();
      follower.close();
      connection.copies.delete(follower);
      this.#followers.delete(follower);
      if (this.#followers.size > 0) return;
      this.#timer?.cancel();
      this.#timer = undefined;
    };
    const unlisten = connection.onClose(close);
    connection.copies.add(follower);
    this.#followers.add(follower);
    if (this.#timer === undefined) this.#plan();
    return close;
  }

  #plan(): void {
    const check = async (): Promise<void> => {
      await Promise.all(Array.from(this.#followers, (follower) => follower.onRound()));
      if (this.#timer === timer) this.#plan();
    };
    const timer = this.#connection.platform.clock.setTimer(pauseMs, () => void check());
    timer.keepAlive?.(false);
    this.#timer = routinely(timer, this.#routine);
  }
}
