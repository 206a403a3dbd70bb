import { dropFirst } from "./assert.ts";
import type { Message } from "./message.ts";
import type { Ready, ReadState } from "./ready.ts";

/**
 * The messages and read results that a node has not handed out yet. Nothing is removed until a
 * Ready that contains it is accepted. Appends are not kept here, because they are derived from the
 * progress of each follower.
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

/**
 * An accepted Ready that has not been reported durable yet, together with the Readys after it that
 * have nothing to write.
 */
export interface Pending {
  readonly number: number;
  /**
   * The number of the last of the following Readys that have nothing to write, or `number` if there
   * are none.
   */
  readonly lastNumber: number;
  readonly hardState: Ready["hardState"];
}

/** A Ready that was handed out but not accepted yet, and where its messages came from. */
export interface Offer {
  readonly ready: Ready;
  /** How many of `ready.messages` came from the outbox; the others are appends. */
  readonly outboxCount: number;
}
