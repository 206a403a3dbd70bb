import { dropFirst } from "./assert.ts";
import type { Message } from "./message.ts";
import type { Ready, ReadState } from "./ready.ts";

/**
 * What a node has to say but has not handed out yet. Nothing is removed until a Ready that contains
 * it is accepted. Appends are not kept here: they follow from the progress of each follower.
 */
export class Outbox {
  messages: Message[] = [];
  /** Messages that promise something about this node's disk. */
  messagesAfterPersist: Message[] = [];
  reads: ReadState[] = [];

  get isEmpty(): boolean {
    return (
      this.messages.length === 0 &&
      this.messagesAfterPersist.length === 0 &&
      this.reads.length === 0
    );
  }

  /** An independent copy of this outbox. */
  copy(): Outbox {
    return Outbox.fromImage(this);
  }

  /** The outbox that `image` describes. */
  static fromImage(image: OutboxImage): Outbox {
    const outbox = new Outbox();
    outbox.messages = image.messages.slice();
    outbox.messagesAfterPersist = image.messagesAfterPersist.slice();
    outbox.reads = image.reads.slice();
    return outbox;
  }

  /** Drops what was handed out. */
  drop({ ready, outboxCount }: Offer): void {
    dropFirst(this.messages, outboxCount);
    dropFirst(this.messagesAfterPersist, ready.messagesAfterPersist.length);
    dropFirst(this.reads, ready.reads.length);
  }
}

/** An outbox as a plain value. */
export interface OutboxImage {
  readonly messages: readonly Message[];
  readonly messagesAfterPersist: readonly Message[];
  readonly reads: readonly ReadState[];
}

/** An accepted Ready that is not reported durable yet, with those after it that have nothing to write. */
export interface Pending {
  readonly number: number;
  /** The number of the last of those with nothing to write, or `number`. */
  readonly lastNumber: number;
  readonly hardState: Ready["hardState"];
}

/** A Ready that was handed out but not accepted yet, and where its messages came from. */
export interface Offer {
  readonly ready: Ready;
  /** How many of `ready.messages` came from the outbox; the others are appends. */
  readonly outboxCount: number;
}
