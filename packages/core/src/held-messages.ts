import { at, dropFirst } from "./assert.ts";
import { none } from "./ids.ts";
import type { Message } from "./message.ts";

/**
 * How many messages a node holds while its disk is busy. Further ones are dropped, as a network may drop
 * them. If the oldest were dropped instead, a node with a slow disk might never answer.
 */
export const heldCountMax = 4096;

/** A message that may leave once the Ready `number` is durable. */
interface HeldMessage {
  readonly number: number;
  readonly message: Message;
}

/** The messages that a node holds, as a plain value. */
export interface HeldImage {
  /** The newest accepted Ready that writes something, or `none` once that Ready is durable. */
  readonly writeNumber: number;
  readonly messages: readonly HeldMessage[];
}

/**
 * The votes and acknowledgements that wait for accepted writes, with the option `holdMessages`.
 *
 * A message stays as it is if the term changes or its entries are replaced meanwhile. It carries the term in
 * which it was true, and its receiver cannot tell it from a message that the network has delayed.
 */
export class HeldMessages {
  #writeNumber: number;
  /** Oldest first. */
  readonly #messages: HeldMessage[];

  constructor(image?: HeldImage) {
    this.#writeNumber = image?.writeNumber ?? none;
    this.#messages = image?.messages.slice() ?? [];
  }

  get image(): HeldImage {
    return { writeNumber: this.#writeNumber, messages: this.#messages.slice() };
  }

  /** Notes that the Ready `number` was accepted, and writes something. */
  writing(number: number): void {
    this.#writeNumber = number;
  }

  /** Holds `messages` until all writes accepted so far are durable. If they are, adds them to `sendable`. */
  hold(messages: readonly Message[], sendable: Message[]): void {
    const number = this.#writeNumber;
    for (const message of messages) {
      if (number === none) sendable.push(message);
      else if (this.#messages.length < heldCountMax) this.#messages.push({ number, message });
    }
  }

  /** Adds to `sendable` the messages that waited only for the Readys up to `number`, which are durable. */
  release(number: number, sendable: Message[]): void {
    if (number >= this.#writeNumber) this.#writeNumber = none;
    let count = 0;
    for (; count < this.#messages.length; count++) {
      const held = at(this.#messages, count);
      if (held.number > number) break;
      sendable.push(held.message);
    }
    dropFirst(this.#messages, count);
  }
}
