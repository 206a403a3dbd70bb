import { expected, type NodeId, type Ticks } from "@quorate/core";
import {
  announcedPieceForm,
  decodePiece,
  decodePieceReceipt,
  type Frame,
  framePieceReceipt,
  type PieceForm,
  decodeWrappedPiece,
} from "@quorate/wire";
import type { BufferPort } from "../api/buffers.ts";
import type { Clock, Network, Peer, Random, Receiver } from "../api/ports.ts";
import { PacedLink } from "./paced-link.ts";
import { PieceReader } from "./piece-reader.ts";
import { passingOn, WrappedNetwork } from "./wrapped.ts";

/** The options of a replica that its paced network needs. */
export interface PacingOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly tickMs: number;
  readonly electionTimeoutTicks: Ticks;
}

/**
 * The longest measurement interval of a link's window, which is otherwise a tenth of the election timeout. Reads
 * wait behind the window too, so a long election timeout must not widen it.
 */
const intervalMsMax = 100;

/** The most *guests*, nodes that are not peers, whose streams of pieces are kept. This bounds their memory. */
const guestCountMax = 4;

/** The form in which a replica on `network` asks its peers to send their pieces. */
export function pieceFormOf(network: Network): PieceForm {
  return network.carriesPieces?.() === true ? "own-frames" : "calls";
}

/**
 * Prevents head-of-line blocking: on this network, heartbeats, votes and reads do not wait behind much data. A
 * heartbeat behind a large append on a narrow link would be so late that the followers elect another leader.
 *
 * The technique is fragmentation with flow control, as for the DATA frames of HTTP/2. A large frame is cut into
 * fragments, called *pieces*, and the peer confirms each with a *receipt*. Data waits here until the peer has
 * confirmed enough of what went before, so the queues of the wrapped network stay short, and small urgent frames
 * overtake it. That is safe, since Raft allows any order of messages. A `PacedLink` sends to one peer, and a
 * `PieceReader` reassembles what a peer sends. `docs/internals/overload.md` says more.
 *
 * A peer announces in its first Raft message that it takes pieces, and in which *form*: as frames of their own,
 * or wrapped in calls. Frames for any other peer pass unchanged. Frames for 0.6.0 and older always travel whole,
 * and over a user's transport so do those for 0.7.0 and 0.8.0. If a transport does not report a peer's restart,
 * frames that had not left completely go to the peer's new process. Pieces do so even if that process is of an
 * older version.
 */
export class PacedNetwork extends WrappedNetwork {
  readonly #network: Network;
  readonly #options: PacingOptions;
  readonly #carriesPieces: boolean;
  readonly #connected = new Set<NodeId>();
  /** The links to the connected nodes that take pieces. */
  readonly #links = new Map<NodeId, PacedLink>();
  /** The two latest streams of each node, since a late piece of the older one must not end the newer. */
  readonly #readers = new Map<NodeId, readonly PieceReader[]>();
  #peers: readonly Peer[] = [];

  constructor(network: Network, options: PacingOptions) {
    super(network);
    this.#network = network;
    this.#options = options;
    this.#carriesPieces = this.carriesPieces();
  }

  open(receiver: Receiver, incarnation?: Uint8Array): Promise<void> {
    const pacing: Receiver = {
      ...passingOn(receiver),
      onFrame: (from, frame) => {
        const link = this.#links.get(from);
        link?.onHeard(frame.payload.length);
        if (frame.type === "raft") {
          this.#setPaced(from, link, announcedPieceForm(frame.payload));
          return receiver.onFrame(from, frame);
        }
        const completed = this.#take(from, frame);
        if (completed === undefined) receiver.onFrame(from, frame);
        else for (const whole of completed) receiver.onFrame(from, whole);
      },
      onConnected: (peer, log) => {
        // The peer may have restarted, perhaps with an older version.
        this.#drop(peer);
        this.#connected.add(peer);
        receiver.onConnected(peer, log);
      },
      onDisconnected: (peer, reason) => {
        this.#connected.delete(peer);
        this.#drop(peer);
        receiver.onDisconnected(peer, reason);
      },
    };
    return this.#network.open(pacing, incarnation);
  }

  send(to: NodeId, chunks: readonly Uint8Array[], onSent?: () => void): boolean {
    const link = this.#links.get(to);
    return link === undefined ? this.#network.send(to, chunks, onSent) : link.send(chunks, onSent);
  }

  /** A full link can delay or lose the check, so pieces that arrive meanwhile count as an answer. */
  override async answers(peer: NodeId, timeoutMs: number): Promise<boolean> {
    const receivedCount = (): number => this.#readers.get(peer)?.[0]?.received ?? 0;
    const before = receivedCount();
    return (await super.answers(peer, timeoutMs)) || receivedCount() > before;
  }

  override queuedBytes(peer: NodeId): number {
    return super.queuedBytes(peer) + (this.#links.get(peer)?.waitingBytes ?? 0);
  }

  override dropAppends(peer: NodeId): void {
    this.#links.get(peer)?.dropAppends();
  }

  override setPeers(peers: readonly Peer[]): void {
    this.#peers = peers;
    super.setPeers(peers);
  }

  override close(): Promise<void> {
    this.#connected.clear();
    for (const [peer, link] of this.#links) this.#setPaced(peer, link, undefined);
    this.#readers.clear();
    return super.close();
  }

  /**
   * Returns a port like `port`, for which the frames that wait here count as unsent too, so that their buffers
   * are not freed.
   */
  guard(port: BufferPort): BufferPort {
    return {
      bufferBytesMin: port.bufferBytesMin,
      commandBytesMin: port.commandBytesMin,
      isAlone: (payload) => port.isAlone(payload),
      free: (buffer) => port.free(buffer),
      unsent: () => {
        const buffers = new Set(port.unsent());
        for (const link of this.#links.values()) link.addUnsent(buffers);
        return buffers;
      },
    };
  }

  #drop(peer: NodeId): void {
    this.#links.get(peer)?.drop();
    this.#links.delete(peer);
  }

  /** Replaces the present `link` to `peer`, unless it has the form that the peer has `announced`. */
  #setPaced(peer: NodeId, link: PacedLink | undefined, announced: PieceForm | undefined): void {
    // A peer that asks for "own-frames" may not accept the other form. If this network cannot carry those
    // frames, the peer gets no pieces.
    const form = announced === "own-frames" && !this.#carriesPieces ? undefined : announced;
    if (form === link?.form) return;
    this.#links.delete(peer);
    link?.release();
    if (form === undefined || !this.#connected.has(peer)) return;
    this.#links.set(peer, this.#newLink(peer, form));
  }

  #newLink(peer: NodeId, form: PieceForm): PacedLink {
    const { clock, random, tickMs, electionTimeoutTicks } = this.#options;
    return new PacedLink({
      clock,
      random,
      form,
      intervalMs: Math.min(intervalMsMax, (tickMs * electionTimeoutTicks) / 10),
      send: (chunks, onSent) => this.#network.send(peer, chunks, onSent),
    });
  }

  /**
   * Takes a piece or a receipt, and returns the frames to deliver. The receiver refuses a malformed one.
   * Returns undefined for any other frame.
   */
  #take(from: NodeId, arrived: Frame): readonly Frame[] | undefined {
    let frame: Frame | undefined = arrived;
    try {
      if (arrived.type === "call") frame = decodeWrappedPiece(arrived.payload);
      if (frame?.type === "piece") {
        return this.#onPiece(from, frame.payload, frame === arrived ? "own-frames" : "calls");
      }
      if (frame?.type !== "piece-receipt") return undefined;
      const receipt = decodePieceReceipt(frame.payload);
      // A network may deliver the receipt before the `send` of its piece has returned.
      this.#options.clock.defer(() => this.#links.get(from)?.onReceipt(receipt));
      return [];
    } catch (error) {
      expected(error);
      if (frame?.type === "piece") this.#readers.delete(from);
      return [frame ?? arrived];
    }
  }

  #onPiece(from: NodeId, payload: Uint8Array, form: PieceForm): readonly Frame[] {
    const piece = decodePiece(payload);
    const { streamId, number } = piece;
    const reader = this.#readerOf(from, streamId);
    const frames = reader.add(piece);
    const receipt = { streamId, number, received: reader.received };
    this.#network.send(from, framePieceReceipt(receipt, form));
    return frames;
  }

  #readerOf(from: NodeId, streamId: number): PieceReader {
    const readers = this.#readers.get(from) ?? [];
    const known = readers.find((reader) => reader.streamId === streamId);
    if (known !== undefined) return known;
    const reader = new PieceReader(streamId);
    this.#readers.set(from, [reader, ...readers.slice(0, 1)]);
    const guests = [...this.#readers.keys()].filter(
      (node) => node !== from && !this.#peers.some(({ id }) => id === node),
    );
    for (const guest of guests.slice(0, 1 - guestCountMax)) this.#readers.delete(guest);
    return reader;
  }
}
