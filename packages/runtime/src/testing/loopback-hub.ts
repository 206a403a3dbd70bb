import type { NodeId } from "@quorate/core";
import { decodeFrame, type Frame, frameHeaderBytes, incarnationBytes } from "@quorate/wire";
import { PeerBook } from "../network/peer-book.ts";
import type { Clock, Introduction, Network, Receiver } from "../api/ports.ts";

/** A frame on its way through a hub. */
export interface LoopbackFrame {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly frame: Frame;
}

/** How long the connections of a departing peer stay open, in milliseconds. */
const lingerMs = 100;

/** An open network. */
interface Endpoint {
  readonly id: NodeId;
  readonly receiver: Receiver;
  readonly book: PeerBook;
  readonly incarnation: Uint8Array;
  /** The nodes that it is connected to. */
  readonly reached: Map<NodeId, Endpoint>;
}

/**
 * Connects the replicas of one process. Frames arrive in order, each in a callback that its sending defers on the
 * clock. To test what a network may do, links can be cut and restored, and frames dropped or repeated. Addresses have
 * no meaning: a node is found by its id. Until a node is told its peers, every node counts as its peer.
 */
export class LoopbackHub {
  /** A larger frame ends its connection, as it does over TCP. @internal */
  frameBytesMax: number = Infinity;
  readonly #clock: Clock;
  readonly #endpoints = new Map<NodeId, Endpoint>();
  readonly #cut = new Set<string>();
  #copies: (frame: LoopbackFrame) => number = () => 1;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The network of node `id`. There can be only one at a time; once it is closed, another can follow. */
  network(id: NodeId): Network {
    const book = new PeerBook(id);
    let endpoint: Endpoint | undefined;
    const isOpen = (): boolean => endpoint !== undefined && this.#endpoints.get(id) === endpoint;
    return {
      open: async (receiver, incarnation = new Uint8Array(incarnationBytes)) => {
        book.setIncarnation(incarnation);
        endpoint = { id, receiver, book, incarnation, reached: new Map() };
        this.#endpoints.set(id, endpoint);
        for (const peer of this.#endpoints.keys()) this.#connect(id, peer);
      },
      send: (to, chunks) => isOpen() && this.#send(id, to, chunks),
      setPeers: (peers) => {
        book.setPeers(peers);
        if (endpoint !== undefined && isOpen()) this.#review(endpoint);
      },
      setRemoved: (ids) => {
        book.setRemoved(ids);
        if (endpoint !== undefined && isOpen()) this.#review(endpoint);
      },
      setOrigin: (origin) => {
        book.setOrigin(origin);
        if (endpoint !== undefined && isOpen()) this.#introduce(endpoint);
      },
      close: async () => {
        if (isOpen()) this.#detach(id, "closed");
      },
    };
  }

  /** Ends node `id` from outside, as a crash would. Frames that it has already sent still arrive. */
  kill(id: NodeId): void {
    this.#detach(id, "killed");
  }

  /** Cuts the link between two nodes; frames that are on their way are lost. */
  cut(a: NodeId, b: NodeId): void {
    this.#cut.add(linkOf(a, b));
    this.#disconnect(a, b, "cut");
    this.#disconnect(b, a, "cut");
  }

  /** Restores the link between two nodes. */
  join(a: NodeId, b: NodeId): void {
    if (this.#cut.delete(linkOf(a, b))) this.#connect(a, b);
  }

  /** Cuts every link of `id`. */
  isolate(id: NodeId): void {
    for (const peer of this.#endpoints.keys()) if (peer !== id) this.cut(id, peer);
  }

  /** Restores every link of `id`. */
  rejoin(id: NodeId): void {
    for (const peer of this.#endpoints.keys()) if (peer !== id) this.join(id, peer);
  }

  /** From now on, delivers each frame as often as `copies` says: 0 loses it, 2 repeats it. */
  meddle(copies: (frame: LoopbackFrame) => number): void {
    this.#copies = copies;
  }

  /** Lets each of two nodes try to connect to the other, in a separate deferred callback. */
  #connect(a: NodeId, b: NodeId): void {
    this.#clock.defer(() => {
      this.#reach(a, b);
      this.#reach(b, a);
    });
  }

  /** Connects node `from` to node `to`, if `from` wants that and `to` lets it in. */
  #reach(from: NodeId, to: NodeId): void {
    const [caller, called] = [this.#endpoints.get(from), this.#endpoints.get(to)];
    if (caller === undefined || called === undefined) return;
    if (this.#cut.has(linkOf(from, to)) || caller.reached.get(to) === called) return;
    if (!caller.book.knows(to)) return;
    const introduction = introductionOf(caller);
    const refusal = called.book.refusal(introduction);
    if (refusal?.code === "removed") {
      caller.receiver.onRemoved(to);
      return;
    }
    if ((caller.book.reach(introductionOf(called)) ?? refusal) !== undefined) {
      tellRefused(caller, called);
      tellRefused(called, caller);
      return;
    }
    const { isNews, evicted } = called.book.admit(introduction);
    if (evicted !== undefined) this.#separate(evicted, to, "another node took its place");
    caller.reached.set(to, called);
    caller.receiver.onConnected(to);
    if (isNews) called.receiver.onPeerSeen(introduction);
    this.#connect(to, from);
  }

  /** Connects `endpoint` again to nodes that may not know yet where its group began. */
  #introduce(endpoint: Endpoint): void {
    for (const { id } of this.#endpoints.values()) {
      if (id !== endpoint.id && !endpoint.book.isRecorded(id)) {
        this.#disconnect(endpoint.id, id, "it introduces itself again");
      }
    }
    this.#review(endpoint);
  }

  /** Connects to the nodes that the book of `endpoint` now contains, and disconnects from all others. */
  #review(endpoint: Endpoint): void {
    const { id, book } = endpoint;
    const leaving: NodeId[] = [];
    for (const other of this.#endpoints.values()) {
      if (other.reached.has(id) || endpoint.reached.has(other.id)) {
        if (!book.knows(other.id)) leaving.push(other.id);
        else if (book.refusal(introductionOf(other)) !== undefined) {
          this.#clock.defer(() => this.#disconnect(other.id, id, "it is not who it was"));
        }
      }
      this.#connect(id, other.id);
    }
    if (leaving.length === 0) return;
    this.#clock.setTimer(lingerMs, () => {
      if (this.#endpoints.get(id) !== endpoint) return;
      for (const other of leaving.filter((left) => !book.knows(left))) {
        if (this.#separate(other, id, "it is no longer a peer")) this.#connect(other, id);
      }
    });
  }

  /** Disconnects `a` and `b`. Returns whether they were connected. */
  #separate(a: NodeId, b: NodeId, reason: string): boolean {
    const wasThere = this.#disconnect(a, b, reason);
    return this.#disconnect(b, a, reason) || wasThere;
  }

  /**
   * Disconnects `from` from `to`, if it is connected. If `to` thereby loses a guest, it disconnects from
   * that guest, too.
   */
  #disconnect(from: NodeId, to: NodeId, reason: string): boolean {
    const caller = this.#endpoints.get(from);
    if (caller === undefined || !caller.reached.delete(to)) return false;
    caller.book.lose(to);
    caller.receiver.onDisconnected(to, reason);
    if (this.#endpoints.get(to)?.book.forget(from) === true) this.#disconnect(to, from, reason);
    return true;
  }

  #send(from: NodeId, to: NodeId, chunks: readonly Uint8Array[]): boolean {
    const called = this.#endpoints.get(from)?.reached.get(to);
    if (called === undefined) return false;
    const frame = decodeFrame(chunks);
    if (frameHeaderBytes + frame.payload.length > this.frameBytesMax) {
      this.#clock.defer(() => this.#disconnect(from, to, "a frame is too large"));
      this.#clock.setTimer(lingerMs, () => this.#connect(from, to));
      return true;
    }
    const copies = this.#copies({ from, to, frame });
    for (let copy = 0; copy < copies; copy++) {
      const payload = frame.payload.slice();
      this.#clock.defer(() => {
        if (this.#endpoints.get(to) !== called || this.#cut.has(linkOf(from, to))) return;
        called.receiver.onFrame(from, { type: frame.type, payload });
      });
    }
    return true;
  }

  #detach(id: NodeId, reason: string): void {
    const endpoint = this.#endpoints.get(id);
    this.#endpoints.delete(id);
    for (const other of this.#endpoints.values()) {
      other.book.lose(id);
      if (other.reached.get(id) === endpoint && other.reached.delete(id)) {
        other.receiver.onDisconnected(id, reason);
        this.#clock.defer(() => {
          const isHere = this.#endpoints.get(other.id) === other;
          if (isHere && !this.#endpoints.has(id)) other.receiver.onPeerGone?.(id);
        });
      }
      other.book.forget(id);
    }
  }
}

/** Tells `one` about `other`, with which it is not connected, if they do not belong to one group. */
function tellRefused(one: Endpoint, other: Endpoint): void {
  const node = introductionOf(other);
  if (one.book.reject(node)) one.receiver.onForeignSeen?.(node);
}

function introductionOf({ id, incarnation, book: { origin } }: Endpoint): Introduction {
  return { id, address: "", incarnation, origin };
}

function linkOf(a: NodeId, b: NodeId): string {
  return a < b ? `${a}-${b}` : `${b}-${a}`;
}
