import { at, type Message, type NodeId, none, type RaftNode, totalEntryBytes } from "@quorate/core";
import type { BatchFramer } from "@quorate/wire";
import type { ComponentsWith } from "../base/components.ts";
import type { CoreOf } from "../api/core.ts";
import { smallFrameBytesMax } from "./overtaking.ts";
import { LazyMap } from "../time/lazy-collections.ts";
import type { VotePromises } from "./vote-promises.ts";

/**
 * The maximum size of the entries in one frame, in bytes, not counting its first message. Small enough that
 * a heartbeat behind it is not late, and that a follower can write one while the next is on its way.
 */
const frameBytesMax = 256 * 1024;
/**
 * The last frame may be this long, so that no short remainder needs a frame of its own. A follower writes,
 * syncs and answers each frame by itself, and that costs more than it gains by beginning a little earlier.
 */
const lastFrameBytesMax = 1.5 * frameBytesMax;

/** The kinds of messages that are kept if they cannot be sent, and are sent late if their peer connects in time. */
const resentKinds: ReadonlySet<Message["kind"]> = new Set([
  "heartbeat",
  "request-vote",
  "request-vote-response",
]);

/** The state of the node that decides whether a missed message is still sent. */
type Sender = Pick<RaftNode, "role" | "term" | "leader">;

/** The messages that wait for one peer, and those for the peer whose first message came next. */
interface Waiting {
  readonly to: NodeId;
  readonly messages: Message[];
  next: Waiting | undefined;
}

type UsedComponents = ComponentsWith<
  "members" | "witnesses" | "leadership" | "observer",
  CoreOf<"network">
>;

/**
 * Batches the core's messages: it collects those of one iteration of the replica's loop, and sends them as one
 * frame per peer, or as several if they are large. It also drops the messages that another component forbids, and
 * keeps the latest heartbeat or vote that could not be sent until its peer connects. To Raft, those are only
 * messages that were lost or delayed.
 */
export class FrameSender {
  readonly #components: UsedComponents;
  readonly #framer: BatchFramer;
  readonly #promises: VotePromises;
  /**
   * For each peer, the latest message that could not be sent to it and is worth sending late: a heartbeat
   * since the last tick, or a request for a vote or its answer.
   */
  readonly #missed = new LazyMap<NodeId, Message>();
  #first: Waiting | undefined;
  #messageCount = 0;
  #isStopped = false;
  /**
   * Whether `message` must never be sent: it would help to found a second group, elect a witness, or begin an
   * election that its host, which limits concurrent elections, has not allowed yet.
   */
  readonly #isFutile = (message: Message): boolean => {
    const { members, witnesses, leadership } = this.#components;
    return (
      members.isFutile(message) ||
      witnesses.own?.withholds(message) === true ||
      leadership.turn?.withholds(message) === true
    );
  };

  constructor(components: UsedComponents, framer: BatchFramer, promises: VotePromises) {
    this.#components = components;
    this.#framer = framer;
    this.#promises = promises;
  }

  /** How many messages the network has accepted. */
  get messageCount(): number {
    return this.#messageCount;
  }

  /** Adds messages, in order, to the next frames. */
  add(all: readonly Message[]): void {
    if (all.length === 0) return;
    const useful = all.some(this.#isFutile) ? this.#withoutFutile(all) : all;
    const messages = this.#promises.stated(useful);
    this.#components.observer.onSent(messages);
    this.#components.leadership.onSent(messages);
    for (let offset = 0; offset < messages.length; offset++) this.#queue(at(messages, offset));
  }

  flush(): void {
    const first = this.#first;
    if (first === undefined) return;
    this.#first = undefined;
    if (this.#isStopped) return;
    for (let waiting: Waiting | undefined = first; waiting !== undefined; waiting = waiting.next) {
      if (!this.#send(waiting.to, waiting.messages)) this.#onMissed(waiting);
    }
    this.#framer.forget();
  }

  /**
   * Adds the message that `peer` has missed, if `node` still leads or still waits for the election that the
   * message belongs to. So the peer need not wait for the next heartbeat, nor the group for the next
   * election. To the protocol, this is a message that was delayed. Returns whether one was added.
   */
  resendMissed(peer: NodeId, node: Sender): boolean {
    const message = this.#missed.get(peer);
    this.#missed.delete(peer);
    if (message?.term !== node.term) return false;
    if (!isStillOfUse(message, node) || this.#isFutile(message)) return false;
    this.#queue(message);
    return true;
  }

  /** Sends `last`, and no other message from now on, not even one that waits here. */
  stop(last: readonly Message[]): void {
    this.#first = undefined;
    for (const message of last) this.#queue(message);
    this.flush();
    this.#isStopped = true;
  }

  /** Forgets missed heartbeats. Sent much later, one would make a silent leader seem alive. */
  onTicks(): void {
    if (this.#missed.size === 0) return;
    for (const [peer, { kind }] of this.#missed) {
      if (kind === "heartbeat") this.#missed.delete(peer);
    }
  }

  #onMissed({ to, messages }: Waiting): void {
    const message = messages.findLast(({ kind }) => resentKinds.has(kind));
    if (message !== undefined) this.#missed.set(to, message);
    this.#components.node.reportUnreachable(to);
  }

  #withoutFutile(messages: readonly Message[]): readonly Message[] {
    return messages.filter((message) => !this.#isFutile(message));
  }

  #queue(message: Message): void {
    const { to } = message;
    let last: Waiting | undefined;
    for (let waiting = this.#first; waiting !== undefined; waiting = waiting.next) {
      if (waiting.to === to) {
        waiting.messages.push(message);
        return;
      }
      last = waiting;
    }
    const added = { to, messages: [message], next: undefined };
    if (last === undefined) this.#first = added;
    else last.next = added;
  }

  #send(to: NodeId, messages: readonly Message[]): boolean {
    if (messages.length === 1) return this.#sendFrame(to, messages);
    const { network } = this.#components.options;
    let start = 0;
    let bytes = 0;
    const sizes = messages.map(messageBytes);
    let unsentBytes = sizes.reduce((sum, size) => sum + size, 0);
    const mayWait = unsentBytes > smallFrameBytesMax || network.queuedBytes(to) > 0;
    if (mayWait && messages.some(isAppend) && !messages.every(isAppend)) {
      // Only a frame without appends may overtake waiting data, so the other messages get a frame of their
      // own.
      const others = messages.filter((message) => !isAppend(message));
      return this.#send(to, others) && this.#send(to, messages.filter(isAppend));
    }
    for (let offset = 0; offset < messages.length && unsentBytes > lastFrameBytesMax; offset++) {
      const size = at(sizes, offset);
      if (offset > start && bytes + size > frameBytesMax) {
        if (!this.#sendFrame(to, messages.slice(start, offset))) return false;
        unsentBytes -= bytes;
        start = offset;
        bytes = 0;
      }
      bytes += size;
    }
    return this.#sendFrame(to, start === 0 ? messages : messages.slice(start));
  }

  #sendFrame(to: NodeId, messages: readonly Message[]): boolean {
    const isTaken = this.#components.options.network.send(to, this.#framer.frame(messages));
    if (isTaken) this.#messageCount += messages.length;
    return isTaken;
  }
}

function isAppend({ kind }: Message): boolean {
  return kind === "append-entries";
}

/** Whether a message of `resentKinds` can still achieve anything in the sender's current term. */
function isStillOfUse({ kind }: Message, { role, leader }: Sender): boolean {
  if (kind === "heartbeat") return role === "leader";
  return kind === "request-vote" ? role === "candidate" : leader === none;
}

/** The size that is assumed for a message without its entries, in bytes: more than any really has. */
const envelopeBytes = 64;

/** Returns roughly how many bytes `message` takes in a frame. */
export function messageBytes(message: Message): number {
  if (message.kind !== "append-entries") return envelopeBytes;
  return envelopeBytes + totalEntryBytes(message.entries);
}
