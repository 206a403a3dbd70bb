import type { NodeId } from "@quorate/core";
import { type Clock, type Network, SendWindow } from "@quorate/runtime";
import type { Frame, FrameMemory } from "@quorate/wire";
import type { GroupId } from "../api/ids.ts";
import {
  type Bundle,
  type CardBatch,
  frameBundle,
  type Parcel,
  parcelHeadBytesMax,
  type ReceivedParcel,
  type Route,
} from "./bundle.ts";
import type { Card } from "./card.ts";
import { CardExchange } from "./card-exchange.ts";
import { FairQueue, type Flow, sizeOf } from "./fair-queue.ts";
import { Reassembly } from "./fragments.ts";

/** What sessions work with. */
export interface SessionDeps {
  readonly network: Pick<Network, "send">;
  readonly clock: Clock;
  readonly memory: FrameMemory;
  readonly tickMs: number;
  /** Calls `flush` of `session` once the events that are waiting have been handled. */
  flushSoon(session: Session): void;
  /** A frame has arrived. The receiver owns its payload. */
  onFrame(session: Session, route: Route, frame: Frame): void;
  /** The other host's card for `group` has changed. */
  onCard(session: Session, group: GroupId): void;
}

/** The most bytes of parcels in one bundle, unless a single parcel is larger. The value is empirical. */
const bundleBytesMax = 60 * 1024;

/**
 * A receiver acknowledges at once when this many bytes have arrived, and otherwise with its next bundle. This
 * is far less than the smallest window, so a sender does not stall on a delayed acknowledgement.
 */
const confirmBytes = 32 * 1024;

/**
 * The size of the window in which duplicates are detected. A bundle that this many later ones have overtaken
 * is dropped. `FORMAT.md` specifies the value.
 */
const reorderCountMax = 256;

/**
 * The transport between two hosts, from one handshake until the link fails or either host restarts. It
 * multiplexes the frames of all Raft groups. A frame or a fragment of one is a *parcel*, and the parcels of
 * one iteration of the event loop are batched into numbered *bundles*.
 *
 * Each bundle acknowledges the highest number that its sender has received, its *echo*. Unlike in TCP,
 * nothing is retransmitted for that: acknowledgements serve only for flow control and as a sign of life.
 * `SendWindow` limits the unacknowledged bytes, so that the backlog waits in `FairQueue`, where heartbeats
 * can overtake it, and not in the socket.
 *
 * Frames may be lost or reordered, which Raft tolerates. They never arrive twice, since duplicates are
 * dropped as by the anti-replay window of IPsec. Only *cards*, the handshakes of the groups' replicas, are
 * delivered reliably.
 */
export class Session {
  readonly peer: NodeId;
  /** The nonces that this host and the other have drawn to identify the session. */
  readonly own: number;
  readonly other: number;
  readonly #deps: SessionDeps;
  readonly #window: SendWindow;
  readonly #queue: FairQueue;
  readonly #cards = new CardExchange();
  readonly #reassembly = new Reassembly();
  #sentCount = 0;
  /** The highest number of a bundle that has arrived, and a ring buffer of the latest numbers. */
  #echo = 0;
  readonly #arrived = new Float64Array(reorderCountMax);
  /** The bytes that have arrived since this host last sent an acknowledgement. */
  #unconfirmedBytes = 0;
  /** Whether a bundle must leave even if it is empty, as an acknowledgement or a keepalive. */
  #isOwing = false;
  #isOver = false;
  #isAnswered = false;

  constructor(peer: NodeId, own: number, other: number, deps: SessionDeps) {
    this.peer = peer;
    this.own = own;
    this.other = other;
    this.#deps = deps;
    this.#window = new SendWindow({
      bytesMin: 128 * 1024,
      bytesMax: 8 * 1024 * 1024,
      // A frame queues in the network for about two spans. The writes of all groups wait behind this window,
      // so its interval is short. These four values are empirical.
      intervalMs: deps.tickMs / 4,
      opposedMs: 3 * deps.tickMs,
    });
    this.#queue = new FairQueue(this.#window, deps.clock);
  }

  /** Whether the other host has acknowledged another bundle since the last call, and so is alive. */
  takeAnswered(): boolean {
    const isAnswered = this.#isAnswered;
    this.#isAnswered = false;
    return isAnswered;
  }

  /** The other host's card for `group`. */
  cardOf(group: GroupId): Card | undefined {
    return this.#cards.of(group);
  }

  /** Replaces this host's card for `group`, or withdraws it. */
  show(group: GroupId, card: Card | undefined): void {
    this.#cards.show(group, card);
    this.#flushSoon();
  }

  /** Sends `parcel` after the others of `flow`. Returns false if it was dropped. */
  send(flow: Flow, parcel: Parcel): boolean {
    if (this.#isOver || !this.#queue.push(flow, parcel)) return false;
    this.#flushSoon();
    return true;
  }

  /** Drops frames of `flow` that have not begun to leave, as `PieceQueue.withdraw` does. */
  withdraw(flow: Flow, isUnwanted: (parcel: Parcel) => boolean, countMax?: number): void {
    flow.withdraw(isUnwanted, countMax);
    this.#queue.update(flow);
  }

  /** Drops what waits in `flow`. */
  clear(flow: Flow): void {
    flow.clear();
    this.#queue.update(flow);
  }

  /** Sends a keepalive: a bundle even if nothing waits. It retransmits the cards that may have been lost. */
  pulse(): void {
    this.#cards.repeat();
    this.#isOwing = true;
    this.#flushSoon();
  }

  /** Sends and delivers nothing more. */
  end(): void {
    this.#isOver = true;
  }

  /** Takes a bundle of `bytes` that belongs to this session. Throws `malformed`. */
  receive({ number, echo, cardsEcho, parcels, cards }: Bundle, bytes: number): void {
    const slot = number % reorderCountMax;
    if (number <= this.#echo - reorderCountMax || this.#arrived[slot] === number) return;
    this.#arrived[slot] = number;
    this.#echo = Math.max(this.#echo, number);
    this.#unconfirmedBytes += bytes + parcels.length * parcelHeadBytesMax;
    if (cards !== undefined || this.#unconfirmedBytes >= confirmBytes) this.#isOwing = true;
    const nowMs = this.#deps.clock.now();
    this.#window.onHeard(bytes, nowMs);
    if (this.#window.onEcho(echo, nowMs)) {
      this.#isAnswered = true;
      this.#queue.onEcho();
    }
    this.#cards.onEcho(cardsEcho);
    for (const parcel of parcels) if (!this.#isOver) this.#deliver(parcel);
    for (const group of cards === undefined ? [] : this.#cards.onBatch(cards)) {
      if (!this.#isOver) this.#deps.onCard(this, group);
    }
    // The groups have just scheduled their work. A flush right behind it sends their answers in the same
    // iteration of the event loop.
    if (parcels.length > 0) this.#deps.flushSoon(this);
    else this.#flushSoon();
  }

  /** Sends what is due now, rather than at the end of this iteration of the event loop. */
  flush(): void {
    if (!this.#isDue) return;
    const parcels = this.#queue.take();
    let [start, bytes] = [0, 0];
    for (const [position, parcel] of parcels.entries()) {
      if (position > start && bytes + sizeOf(parcel) > bundleBytesMax) {
        this.#send(parcels.slice(start, position), bytes, undefined);
        [start, bytes] = [position, 0];
      }
      bytes += sizeOf(parcel);
    }
    this.#send(start === 0 ? parcels : parcels.slice(start), bytes, this.#cards.take());
  }

  get #isDue(): boolean {
    return !this.#isOver && (this.#isOwing || this.#queue.isDue || this.#cards.isDue);
  }

  #flushSoon(): void {
    if (this.#isDue) this.#deps.flushSoon(this);
  }

  /** A bundle that the network does not take is lost like any other. */
  #send(parcels: readonly Parcel[], bytes: number, cards: CardBatch | undefined): void {
    const { network, clock, memory } = this.#deps;
    const number = ++this.#sentCount;
    const cardsEcho = this.#cards.echo;
    const head = { from: this.own, to: this.other, number, echo: this.#echo, cardsEcho };
    this.#isOwing = false;
    this.#unconfirmedBytes = 0;
    this.#window.onSent(number, bytes, clock.now());
    network.send(this.peer, frameBundle(head, parcels, cards, memory));
  }

  #deliver(parcel: ReceivedParcel): void {
    const { type, fragment, payload: bytes } = parcel;
    const payload = fragment === undefined ? owned(bytes) : this.#reassembly.add(fragment, bytes);
    if (payload !== undefined) this.#deps.onFrame(this, parcel, { type, payload });
  }
}

/** A small payload is copied, or a group that keeps it would keep the whole bundle in memory. */
function owned(payload: Uint8Array): Uint8Array {
  return 2 * payload.length < payload.buffer.byteLength ? payload.slice() : payload;
}
