import { none, RaftError } from "@quorate/core";
import type { Clock } from "@quorate/runtime";
import type { Confirmation, ConfirmRequest } from "./messages.ts";

/** What a member keeps on its disk about its right to take over a claim. */
export interface StoredRight {
  /** The member's promise: it confirms no leader until it learns of a claim of a later round than this. */
  readonly promisedRound?: number | undefined;
  /** The member's waiver: it never takes over a claim of this round or an earlier one. */
  readonly waivedRound?: number | undefined;
}

/** Stores a change durably. Resolves with false if that is not possible now, and never rejects. */
export type StoreRight = (change: StoredRight) => Promise<boolean>;

/**
 * One member's right to start a new group in the place of its own, after the loss of the majority. The group's
 * *claim*, which is its lease file in the backup target, names the voters that have this right. A claim's
 * *round* is the version of that list. Once the lease has expired, the old leader may serve only while all
 * those voters back it, so each must choose a side:
 *
 * - With a *confirmation*, the member backs its leader for `times.confirmation`.
 * - With a *waiver*, it gives up the right for all claims up to a round, and the leader no longer depends on
 *   it.
 * - With a *promise*, it refuses all further confirmations and waivers, much as a Paxos acceptor refuses older
 *   ballots. Once its last confirmation has expired, the old group cannot serve without a new claim, and a
 *   takeover is safe.
 *
 * A promise and a waiver exclude each other: each takes effect in memory before it is stored, and nobody learns
 * of it until it has been stored.
 */
export class TakeoverRight {
  readonly #clock: Clock;
  readonly #store: StoreRight;
  #promisedRound: number | undefined;
  #waivedRound: number;
  /**
   * When the member last confirmed a leader. An earlier process may have done so until just before this one
   * began.
   */
  #confirmedAt: number;

  constructor(clock: Clock, stored: StoredRight, store: StoreRight) {
    this.#clock = clock;
    this.#store = store;
    this.#promisedRound = stored.promisedRound;
    this.#waivedRound = stored.waivedRound ?? none;
    this.#confirmedAt = clock.now();
  }

  /** Whether the member has ever waived its right. */
  get hasWaived(): boolean {
    return this.#waivedRound !== none;
  }

  /** Whether the member has kept its right to the claims of `round`. */
  covers(round: number): boolean {
    return round > this.#waivedRound;
  }

  /**
   * Confirms a leader, and waives the right if asked to. Rejects with `unavailable` while the member has a
   * promise.
   */
  async confirm({ waives }: ConfirmRequest): Promise<Confirmation> {
    if (this.#promisedRound !== undefined) {
      throw new RaftError("unavailable", "it has promised to confirm no leader");
    }
    this.#confirmedAt = this.#clock.now();
    if (waives === undefined) return { hasWaived: false };
    this.#waivedRound = Math.max(this.#waivedRound, waives);
    return { hasWaived: await this.#store({ waivedRound: this.#waivedRound }) };
  }

  /**
   * Makes the promise for the claims of `round`. Resolves with the time of the member's last confirmation,
   * which a takeover must wait out. Resolves with undefined if the member has waived `round`, or cannot store
   * the promise.
   */
  async promise(round: number): Promise<number | undefined> {
    if (!this.covers(round)) return undefined;
    this.#promisedRound = Math.max(this.#promisedRound ?? none, round);
    return (await this.#store({ promisedRound: this.#promisedRound }))
      ? this.#confirmedAt
      : undefined;
  }

  /**
   * The leader has written a claim of `round`. That ends a promise for an earlier round, whose claims can no
   * longer be taken over.
   */
  onWritten(round: number): void {
    if (round <= (this.#promisedRound ?? Infinity)) return;
    this.#promisedRound = undefined;
    void this.#store({ promisedRound: undefined });
  }
}
