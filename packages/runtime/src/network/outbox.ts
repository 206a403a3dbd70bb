import { entryBytes, type Message, type NodeId } from "@quorate/core";
import { BatchFramer } from "@quorate/wire";
import type { Network } from "../api/ports.ts";

/**
 * The maximum size of the entries in one frame, in bytes, not counting its first message. Small enough that
 * a heartbeat behind it is not late, and that a follower can write one while the next is on its way.
 */
const frameBytesMax = 256 * 1024;

/** Collects the messages of one turn, and sends them as one frame per peer. */
export class Outbox {
  readonly #network: Network;
  readonly #onUnreachable: (peer: NodeId) => void;
  readonly #onSent: (messages: readonly Message[]) => void;
  readonly #isVain: (message: Message) => boolean;
  readonly #messages = new Map<NodeId, Message[]>();
  readonly #framer = new BatchFramer();
  #messageCount = 0;

  /**
   * `onUnreachable` is called for every peer that a frame could not be sent to, and `onSent` with everything
   * that is being sent. What `isVain` is never sent.
   */
  constructor(
    network: Network,
    onUnreachable: (peer: NodeId) => void,
    onSent: (messages: readonly Message[]) => void = () => {},
    isVain: (message: Message) => boolean = () => false,
  ) {
    this.#network = network;
    this.#onUnreachable = onUnreachable;
    this.#onSent = onSent;
    this.#isVain = isVain;
  }

  /** How many messages the network has accepted. */
  get messageCount(): number {
    return this.#messageCount;
  }

  /** Adds messages, in order, to the next frames. */
  add(all: readonly Message[]): void {
    const messages = all.some(this.#isVain) ? all.filter((one) => !this.#isVain(one)) : all;
    this.#onSent(messages);
    for (const message of messages) {
      const waiting = this.#messages.get(message.to);
      if (waiting === undefined) this.#messages.set(message.to, [message]);
      else waiting.push(message);
    }
  }

  /** Sends everything. */
  flush(): void {
    if (this.#messages.size === 0) return;
    const all = [...this.#messages];
    this.#messages.clear();
    for (const [to, messages] of all) {
      if (!this.#send(to, messages)) this.#onUnreachable(to);
    }
    this.#framer.forget();
  }

  #send(to: NodeId, messages: readonly Message[]): boolean {
    let start = 0;
    let bytes = 0;
    for (const [offset, message] of messages.entries()) {
      const size = messageBytes(message);
      if (offset > start && bytes + size > frameBytesMax) {
        if (!this.#sendFrame(to, messages.slice(start, offset))) return false;
        start = offset;
        bytes = 0;
      }
      bytes += size;
    }
    return this.#sendFrame(to, start === 0 ? messages : messages.slice(start));
  }

  #sendFrame(to: NodeId, messages: readonly Message[]): boolean {
    const isTaken = this.#network.send(to, this.#framer.frame(messages));
    if (isTaken) this.#messageCount += messages.length;
    return isTaken;
  }
}

/** The size that is assumed for a message without its entries, in bytes: more than any really has. */
const envelopeBytes = 64;

function messageBytes(message: Message): number {
  if (message.kind !== "append-entries") return envelopeBytes;
  return message.entries.reduce((sum, entry) => sum + entryBytes(entry), envelopeBytes);
}
