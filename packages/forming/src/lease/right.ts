import { none, RaftError } from "@quorate/core";
import type { Clock } from "@quorate/runtime";
import type { Confirmation, ConfirmRequest } from "./messages.ts";

/** What a member must remember about its right to take a claim over. */
export interface StoredRight {
  /** The member confirms no leader until it learns of a claim of a later round than this. */
  readonly promisedRound?: number | undefined;
  /** The member uses no claim up to this round. */
  readonly waivedRound?: number | undefined;
}

/** Stores a change durably. Resolves with false if that is not possible now, and never rejects. */
export type StoreRight = (change: StoredRight) => Promise<boolean>;

/**
 * One member's right to take over a claim that names it. A promise and a waiver exclude each other: each
 * takes effect in memory before it is stored, and nobody learns of it until it has been stored.
 */
export class TakeoverRight {
  readonly #clock: Clock;
  readonly #store: StoreRight;
  #promisedRound: number | undefined;
  #waivedRound: number;
  /** An earlier process may have confirmed a leader until just before this member began. */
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

  /** Answers a leader. Rejects with `unavailable` while the member has a promise. */
  async confirm({ waives }: ConfirmRequest): Promise<Confirmation> {
    if (this.#promisedRound !== undefined) {
      throw new RaftError("unavailable", "it has promised to confirm no leader");
    }
    this.#confirmedAt = this.#clock.now();
    if (waives === undefined) return { hasWaived: false };
    this.#waivedRound = Math.max(this.#waivedRound, waives);
    return { hasWaived: await this.#store({ waivedRound: this.#waivedRound }) };
  }

  /** Makes the promise for `round`. Resolves with the time of the last confirmation, if it has succeeded. */
  async promise(round: number): Promise<number | undefined> {
    if (!this.covers(round)) return undefined;
    this.#promisedRound = Math.max(this.#promisedRound ?? none, round);
    return (await this.#store({ promisedRound: this.#promisedRound }))
      ? this.#confirmedAt
      : undefined;
  }

  /**
   * Ends the promise if a claim of `round` makes it useless, since no earlier claim can be taken any more.
   */
  onWritten(round: number): void {
    if (round <= (this.#promisedRound ?? Infinity)) return;
    this.#promisedRound = undefined;
    void this.#store({ promisedRound: undefined });
  }
}
