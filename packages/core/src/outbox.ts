import { dropFirst } from "./assert.ts";
import type { LogIndex, NodeId } from "./ids.ts";
import type { AppendEntries, InstallSnapshot, Message } from "./message.ts";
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
  drop({ outboxCount, afterPersistCount, readCount }: Offer): void {
    dropFirst(this.messages, outboxCount);
    dropFirst(this.messagesAfterPersist, afterPersistCount);
    dropFirst(this.reads, readCount);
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

/**
 * A Ready that was handed out but not accepted yet. The driver may change `ready` and its arrays, so the node
 * goes only by the other fields.
 */
export interface Offer extends Pick<Ready, "number" | "snapshot" | "hardState" | "entries"> {
  readonly ready: Ready;
  /** The index of the last entry of `committed`, or `none`. */
  readonly committedIndex: LogIndex;
  /** How many of the outbox's `messages` the Ready covers. The next two count its other lists. */
  readonly outboxCount: number;
  readonly afterPersistCount: number;
  readonly readCount: number;
  /** The messages that did not come from the outbox. */
  readonly appends: readonly (AppendEntries | InstallSnapshot)[];
  /** Whether the snapshots among `appends` have arrived, as far as the driver has reported that. */
  readonly reports: ReadonlyMap<NodeId, boolean> | undefined;
}
