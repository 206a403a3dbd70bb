import type net from "node:net";
import { at, type NodeId, none, RaftError } from "@quorate/core";
import {
  type Admission,
  type Introduction,
  type PeerBook,
  pieceBytesMax,
  type Receiver,
} from "@quorate/runtime";
import {
  decodeHello,
  decodeProbe,
  type Frame,
  FrameReader,
  hastenYoungCollection,
  hostProtocolVersion,
  isOfHandshake,
} from "@quorate/wire";
import type { Address } from "../addresses/address.ts";
import {
  checkHello,
  type Identity,
  introductionOf,
  refusalFrame,
  type RefusedConnection,
  spareFactor,
  welcomeFrame,
} from "./handshake.ts";
import type { Listener } from "./listener.ts";
import type { PendingConnection } from "./pending-handshakes.ts";
import type { PeerTls } from "../tls/peers.ts";
import type { TcpLimits } from "./options.ts";
import type { Pulse } from "./pulse.ts";

/** What an `Acceptor` needs to know. */
export interface AcceptorOptions {
  readonly own: Identity;
  readonly limits: TcpLimits;
  readonly listener: Listener;
  /** Beats every `confirmMs`. */
  readonly pulse: Pulse;
  /** Of how many confirmations in a row a connection that carries little gets one. */
  readonly calmCount: number;
  /** How connections are secured; undefined if they are not. */
  readonly tls: PeerTls | undefined;
  readonly receiver: Receiver;
  /** Decides which nodes to let in, and records them. */
  readonly book: PeerBook;
  readonly onRefused: (refusal: RefusedConnection) => void;
  readonly onAccepted: (node: Introduction, admission: Admission) => void;
  /** A guest has left, and its connection is closed. */
  readonly onGuestGone: (guest: NodeId) => void;
  /** The connection of a node has ended by itself. */
  readonly onLeft: (node: NodeId) => void;
}

/** How many confirmations a new connection gets at the full rate. */
const eagerCount = 8;

/** A connection that was let in. */
interface Accepted {
  readonly socket: net.Socket;
  readonly node: Introduction;
  /** How many bytes have arrived after the hello. */
  received: number;
  /** How many of them were confirmed. */
  confirmed: number;
  /** How many more confirmations it gets however little arrives: a lost probe must show soon. */
  eagerCount: number;
  /** Whether the peer waits for confirmation before it sends more. */
  isPrompt: boolean;
  /** Whether it has said that it can wait longer for one. */
  isSpare: boolean;
  /** Runs while the connection of a departing peer lingers. */
  leaving: NodeJS.Timeout | undefined;
}

/**
 * Accepts the connections of other nodes, one for each, and reads their frames. What it holds is bounded by
 * the number of peers, guests and handshakes. A newer connection of a node replaces the older one, which
 * that node may have lost long ago, and a newer handshake replaces the oldest, which may be a stranger's.
 */
export class Acceptor {
  readonly #options: AcceptorOptions;
  readonly #accepted = new Map<NodeId, Accepted>();
  #endWelcomes: (() => void) | undefined;
  #repeatCount = 0;
  #isClosed = false;

  constructor(options: AcceptorOptions) {
    this.#options = options;
  }

  /** Listens, and resolves to the port. Throws `invalid_options` if it cannot listen on the address. */
  async listen(address: Address): Promise<number> {
    const port = await this.#options.listener.listen(address, (caller, frames) => {
      const node = this.#onHello(caller, frames);
      if (node === undefined) return;
      caller.leave();
      this.#accept(caller.socket, caller.address, node);
    });
    if (!this.#isClosed) this.#endWelcomes = this.#options.pulse.add(() => this.#repeatWelcomes());
    return port;
  }

  /** Once it listens: only connections keep the process alive. */
  unref(): void {
    this.#options.listener.unref();
  }

  /** Whether there is a connection from `node`. */
  has(node: NodeId): boolean {
    return this.#accepted.has(node);
  }

  /** From now on, accepts no connection and delivers nothing, but keeps connections open. */
  silence(): void {
    this.#isClosed = true;
    this.#options.listener.silence();
  }

  /** Ends all connections and stops listening. */
  async close(): Promise<void> {
    this.silence();
    for (const { node } of this.#accepted.values()) this.#drop(node.id);
    this.#endWelcomes?.();
    await this.#options.listener.close();
  }

  /**
   * Ends the connections of nodes that would now be refused: at once if their identity is wrong, and after a
   * while if they are merely unknown or removed.
   */
  review(): void {
    const { book, limits } = this.#options;
    for (const accepted of this.#accepted.values()) {
      const { id } = accepted.node;
      if (!book.knows(id)) {
        accepted.leaving ??= setTimeout(() => {
          if (this.#accepted.get(id) === accepted) this.#drop(id);
        }, limits.lingerMs);
        continue;
      }
      clearTimeout(accepted.leaving);
      accepted.leaving = undefined;
      if (book.refusal(accepted.node) !== undefined) this.#drop(id);
    }
  }

  /** Decides on a handshake. Returns the node that is let in; undefined if it was refused. */
  #onHello(
    { socket, address }: PendingConnection,
    [frame, ...more]: readonly Frame[],
  ): Introduction | undefined {
    const { own, book, tls, receiver } = this.#options;
    let peer = none;
    let isMeant = false;
    try {
      if (frame?.type !== "hello" || more.length > 0) {
        throw new RaftError(
          "malformed",
          "a connection begins with a hello, and nothing follows it unasked",
        );
      }
      const hello = decodeHello(frame.payload);
      peer = hello.from;
      const problem = tls?.problemOf(socket, peer);
      if (problem !== undefined) throw problem;
      const isAlike = (hello.protocolVersion === hostProtocolVersion) === (own.isHost === true);
      const isOfCluster = isAlike && hello.clusterId === own.clusterId;
      isMeant = isOfCluster && hello.to === own.id;
      const error = checkHello(hello, own, book);
      const node = introductionOf(hello);
      if (error === undefined) return node;
      if (isOfCluster && book.reject(node)) receiver.onForeignSeen?.(node);
      throw error;
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      this.#options.onRefused({ direction: "incoming", peer, address, error });
      // The caller takes what this node says about itself for the word of the one that it meant.
      socket.end(refusalFrame(error, isMeant ? own : {}));
      return undefined;
    }
  }

  #accept(socket: net.Socket, address: string, node: Introduction): void {
    const { own, receiver, limits, book, onAccepted, onGuestGone, onLeft, onRefused } =
      this.#options;
    const { id } = node;
    const accepted: Accepted = {
      socket,
      node,
      received: 0,
      confirmed: 0,
      eagerCount,
      isPrompt: false,
      isSpare: false,
      leaving: undefined,
    };
    const isCurrent = (): boolean => this.#accepted.get(id) === accepted;
    const older = this.#accepted.get(id);
    this.#accepted.set(id, accepted);
    older?.socket.destroy();
    const reader = new FrameReader({ frameBytesMax: limits.frameBytesMax });
    socket.on("data", (bytes: Buffer) => {
      accepted.received += bytes.length;
      hastenYoungCollection(bytes.length);
      try {
        const frames = reader.push(bytes);
        for (let i = 0; i < frames.length; i++) {
          const frame = at(frames, i);
          if (!isCurrent() || this.#isClosed) return;
          checkFrame(frame);
          if (frame.type === "probe") onProbe(accepted, frame);
          else receiver.onFrame(id, frame);
        }
        if (accepted.isPrompt) confirm(accepted);
      } catch (error) {
        if (!(error instanceof RaftError)) throw error;
        onRefused({ direction: "incoming", peer: id, address, error });
        socket.destroy();
      }
    });
    socket.on("close", () => {
      clearTimeout(accepted.leaving);
      if (!isCurrent()) return;
      this.#drop(id);
      onLeft(id);
    });
    const admission = book.admit(node);
    if (admission.evicted !== undefined) {
      this.#drop(admission.evicted);
      onGuestGone(admission.evicted);
    }
    socket.write(welcomeFrame(accepted.received, own));
    onAccepted(node, admission);
  }

  /** Ends the connection of `id`. If it is a guest, it is forgotten. */
  #drop(id: NodeId): void {
    const accepted = this.#accepted.get(id);
    if (accepted === undefined) return;
    this.#accepted.delete(id);
    accepted.socket.destroy();
    if (this.#options.book.forget(id)) this.#options.onGuestGone(id);
  }

  /** Tells peers that this node is alive, and what has arrived. */
  #repeatWelcomes(): void {
    const { calmCount } = this.#options;
    const count = ++this.#repeatCount;
    for (const accepted of this.#accepted.values()) {
      const isBusy = accepted.received - accepted.confirmed >= pieceBytesMax;
      const isDue = count % (calmCount * (accepted.isSpare ? spareFactor : 1)) === 0;
      if (accepted.eagerCount-- > 0 || isBusy || isDue) confirm(accepted);
    }
  }
}

/** Throws `malformed`. */
function onProbe(accepted: Accepted, { payload }: Frame): void {
  const { prompt, spare = false } = decodeProbe(payload);
  accepted.isPrompt = prompt;
  accepted.isSpare = spare;
}

/** Tells a peer what has arrived. If it does not read, only one message waits for it. */
function confirm(accepted: Accepted): void {
  const { socket, received } = accepted;
  if (socket.writableLength > 0) return;
  accepted.confirmed = received;
  socket.write(welcomeFrame(received));
}

/** Throws `malformed` for a frame of the handshake, which is over. */
function checkFrame(frame: Frame): void {
  if (isOfHandshake(frame.type)) {
    throw new RaftError("malformed", `a ${frame.type} frame is not allowed after the handshake`);
  }
}
