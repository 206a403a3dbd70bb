import type { NodeId } from "@quorate/core";
import type { Network, Receiver } from "@quorate/runtime";
import { LoopbackHub } from "@quorate/runtime/testing";
import type { Equipment } from "./day.ts";
import type { EventLoop, VirtualTime } from "./time.ts";

/** One direction of the link between two members. */
interface Wire {
  /** When the last frame that was sent has left. */
  freeAtMs: number;
  /** When the last event of this wire arrives. No later event overtakes it. */
  arrivesAtMs: number;
  silentUntilMs: number;
  mbitPerSecond: number;
  /** TCP's congestion window, what has been sent in this round trip, and when that ends. */
  windowBytes: number;
  sentBytes: number;
  roundEndsAtMs: number;
  /** When half of the window was last in use. */
  usedAtMs: number;
  /** Counts the connections that were lost. A frame is lost with its connection. */
  lossCount: number;
  isConnected: boolean;
}

/** TCP begins with a window of ten packets (RFC 6928). */
const firstWindowBytes = 14_600;
const retransmissionMs = 200;

/** Adds distance, a rate and incidents to a `LoopbackHub`, which decides who is connected with whom. */
export class Links {
  readonly hub: LoopbackHub;
  readonly #time: VirtualTime;
  readonly #equipment: Equipment;
  readonly #wires = new Map<number, Wire>();

  constructor(time: VirtualTime, equipment: Equipment) {
    this.hub = new LoopbackHub(time);
    this.#time = time;
    this.#equipment = equipment;
  }

  /** Holds up all that travels between two members for `ms`, as TCP does while its packets are lost. */
  silence(one: NodeId, other: NodeId, ms: number): void {
    this.#wire(one, other).silentUntilMs = this.#time.now() + ms;
    this.#wire(other, one).silentUntilMs = this.#time.now() + ms;
  }

  /** Sets the rate between two members, in both directions. */
  setRate(one: NodeId, other: NodeId, mbitPerSecond: number): void {
    this.#wire(one, other).mbitPerSecond = mbitPerSecond;
    this.#wire(other, one).mbitPerSecond = mbitPerSecond;
  }

  /** The network of the process that runs member `id` on `loop`. */
  network(id: NodeId, loop: EventLoop): Network {
    const near = this.hub.network(id);
    return {
      ...near,
      open: (receiver, incarnation) => near.open(this.#distant(id, loop, receiver), incarnation),
      send: (to, chunks, onSent) => {
        const wire = this.#wire(id, to);
        if (!wire.isConnected) return false;
        const [frame, { lossCount }] = [Buffer.concat(chunks), wire];
        const beginsAtMs = Math.max(loop.now(), wire.freeAtMs, wire.silentUntilMs);
        wire.freeAtMs = this.#transmit(wire, beginsAtMs, frame.length);
        this.#time.setTimer(wire.freeAtMs - this.#time.now(), () => {
          if (wire.lossCount === lossCount) near.send(to, [frame]);
          if (onSent !== undefined) loop.dispatch(onSent);
        });
        return true;
      },
      carriesPieces: () => true,
    };
  }

  /** Returns when `bytes` have left `wire`. A window that is used up doubles, as in slow start. */
  #transmit(wire: Wire, beginsAtMs: number, bytes: number): number {
    const { roundTripMs } = this.#equipment;
    let atMs = beginsAtMs;
    // Linux halves a window in each timeout of retransmission in which it was hardly used (RFC 2861).
    const unusedCount = Math.floor((atMs - wire.usedAtMs) / (retransmissionMs + roundTripMs));
    if (unusedCount > 0) {
      wire.windowBytes = Math.max(firstWindowBytes, Math.ceil(wire.windowBytes / 2 ** unusedCount));
      wire.sentBytes = Math.min(wire.sentBytes, wire.windowBytes);
      wire.usedAtMs = atMs;
    }
    for (let leftBytes = bytes; leftBytes > 0;) {
      if (wire.sentBytes === wire.windowBytes) {
        atMs = Math.max(atMs, wire.roundEndsAtMs);
        wire.windowBytes *= 2;
      }
      if (atMs >= wire.roundEndsAtMs) {
        [wire.sentBytes, wire.roundEndsAtMs] = [0, atMs + roundTripMs];
      }
      const partBytes = Math.min(leftBytes, wire.windowBytes - wire.sentBytes);
      wire.sentBytes += partBytes;
      leftBytes -= partBytes;
      if (2 * wire.sentBytes >= wire.windowBytes) wire.usedAtMs = atMs;
      atMs += partBytes / (125 * wire.mbitPerSecond);
    }
    return atMs;
  }

  /** Lets `receiver` hear of everything half a round trip after it has happened. */
  #distant(id: NodeId, loop: EventLoop, receiver: Receiver): Receiver {
    const arrive = (from: NodeId, event: () => void): void => {
      const [wire, nowMs] = [this.#wire(from, id), this.#time.now()];
      const atMs = Math.max(nowMs, wire.silentUntilMs) + this.#equipment.roundTripMs / 2;
      // The nanosecond keeps the order in spite of rounding.
      wire.arrivesAtMs = Math.max(atMs, wire.arrivesAtMs + 1e-6);
      this.#time.setTimer(wire.arrivesAtMs - nowMs, () => loop.dispatch(event));
    };
    const setConnected = (peer: NodeId, isConnected: boolean): void => {
      const wire = this.#wire(id, peer);
      wire.isConnected = isConnected;
      wire.lossCount++;
    };
    return {
      onFrame: (from, frame) => arrive(from, () => receiver.onFrame(from, frame)),
      onConnected: (peer, incarnation) =>
        arrive(peer, () => {
          setConnected(peer, true);
          receiver.onConnected(peer, incarnation);
        }),
      onDisconnected: (peer, reason) =>
        arrive(peer, () => {
          setConnected(peer, false);
          receiver.onDisconnected(peer, reason);
        }),
      onPeerGone: (peer) => arrive(peer, () => receiver.onPeerGone?.(peer)),
      onPeerSeen: (peer) => arrive(peer.id, () => receiver.onPeerSeen(peer)),
      onRemoved: (peer) => arrive(peer, () => receiver.onRemoved(peer)),
    };
  }

  #wire(from: NodeId, to: NodeId): Wire {
    const key = from * 100 + to;
    const wire = this.#wires.get(key) ?? {
      freeAtMs: 0,
      arrivesAtMs: 0,
      silentUntilMs: 0,
      mbitPerSecond: this.#equipment.linkMbitPerSecond,
      windowBytes: firstWindowBytes,
      sentBytes: 0,
      roundEndsAtMs: 0,
      usedAtMs: 0,
      lossCount: 0,
      isConnected: false,
    };
    this.#wires.set(key, wire);
    return wire;
  }
}
