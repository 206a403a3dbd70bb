import { assert, joinChunks } from "@quorate/core";
import { malformed } from "@quorate/wire";
import type { GroupId } from "../api/ids.ts";
import type { CardBatch } from "./bundle.ts";
import { type Card, decodeCards, encodeCard, sharingWith } from "./card.ts";

/** A batch takes no more cards once it has this many bytes. The value is empirical. */
const batchBytesMax = 32 * 1024;

/**
 * The most groups for which another host may have sent cards. It bounds the memory that a faulty host can
 * take.
 */
const cardCountMax = 1 << 20;

/**
 * Delivers the cards of two hosts to each other, reliably and in order, over a session that may lose or
 * reorder bundles. A *card* is the handshake and idle state of one group's replica, and replaces the previous
 * card of that group.
 *
 * The protocol is stop-and-wait: one numbered batch is in flight, and is retransmitted until it is
 * acknowledged. The receiver accepts only the next number. Only the latest card of a group waits to be sent,
 * so the queue never has more items than there are groups, and cards that do not change cause no traffic.
 */
export class CardExchange {
  readonly #theirs = new Map<GroupId, Card>();
  readonly #waiting = new Map<GroupId, Card | undefined>();
  #unconfirmed: CardBatch | undefined;
  #isDueAgain = false;
  #sentCount = 0;
  #receivedCount = 0;

  /** The acknowledgement to send: the number of the last batch that was received. */
  get echo(): number {
    return this.#receivedCount;
  }

  /** Whether `take` has a batch. */
  get isDue(): boolean {
    return this.#unconfirmed === undefined ? this.#waiting.size > 0 : this.#isDueAgain;
  }

  /** The other host's card for `group`. */
  of(group: GroupId): Card | undefined {
    return this.#theirs.get(group);
  }

  /** Replaces this host's card for `group`, or withdraws it. */
  show(group: GroupId, card: Card | undefined): void {
    this.#waiting.set(group, card);
  }

  /** The batch to send now, if any. */
  take(): CardBatch | undefined {
    if (!this.isDue) return undefined;
    this.#isDueAgain = false;
    this.#unconfirmed ??= { number: ++this.#sentCount, bytes: this.#encodeWaiting() };
    assert(this.#unconfirmed.number === this.#sentCount, "only the latest batch is unconfirmed");
    return this.#unconfirmed;
  }

  /** Has the batch in flight retransmitted, since it may have been lost. */
  repeat(): void {
    this.#isDueAgain = this.#unconfirmed !== undefined;
  }

  /** Takes the other host's acknowledgement of the batches up to `echo`. */
  onEcho(echo: number): void {
    if (echo === this.#unconfirmed?.number) this.#unconfirmed = undefined;
  }

  /** Takes a batch of the other host. Returns the groups whose cards have changed. Throws `malformed`. */
  onBatch({ number, bytes }: CardBatch): GroupId[] {
    if (number !== this.#receivedCount + 1) return [];
    const changes = decodeCards(bytes);
    this.#receivedCount = number;
    for (const [group, card] of changes) {
      if (card === undefined) this.#theirs.delete(group);
      else this.#theirs.set(group, sharingWith(this.#theirs.get(group), card));
    }
    if (this.#theirs.size > cardCountMax) throw malformed(`over ${cardCountMax} groups are shown`);
    return changes.map(([group]) => group);
  }

  #encodeWaiting(): Uint8Array {
    const encoded: Uint8Array[] = [];
    let bytes = 0;
    for (const change of this.#waiting) {
      const card = encodeCard(change);
      encoded.push(card);
      this.#waiting.delete(change[0]);
      bytes += card.length;
      if (bytes >= batchBytesMax) break;
    }
    return joinChunks(encoded);
  }
}
