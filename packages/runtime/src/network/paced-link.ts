import {
  bytesOf,
  frameTypeOf,
  type PieceForm,
  type PieceReceipt,
  splitFrameBytesMax,
} from "@quorate/wire";
import type { Timer } from "../api/ports.ts";
import { Overtaking, smallFrameBytesMax } from "./overtaking.ts";
import { type OutgoingFrame, PieceQueue } from "./piece-queue.ts";
import { type Borrow, PieceWriter, type PieceWriterDeps } from "./piece-writer.ts";

/**
 * How many bytes may wait for one peer. A larger frame is taken if nothing else waits. The value is empirical.
 * `paced.test.ts` fails with four times this value.
 */
export const waitingBytesMax: number = 32 * 1024 * 1024;

/** The largest piece, in bytes. A snapshot's chunk of the default size fits into one. */
const pieceBytesMax = 264 * 1024;

/**
 * After so many times `intervalMs` without progress, the waiting frames are given to the network whole. The value is
 * empirical. `paced.test.ts` fails with four times this value.
 */
const silentIntervalsMax = 100;

type PacedFrame = OutgoingFrame & { readonly borrow: Borrow | undefined };

/**
 * The sending side of flow control for one peer. It keeps the network's own queue short, so that heartbeats do
 * not wait behind much data. A *piece* is a fragment of a frame, which the peer confirms with a *receipt*, and a
 * congestion window (`SendWindow`) limits the unconfirmed bytes. Data leaves in order, and only while the window
 * is not full. A frame that is small beside the window leaves *whole*, without being cut into pieces. The frames
 * that `Overtaking` allows leave at once. Raft tolerates every loss and reordering that is named below.
 *
 * - Only pieces are confirmed, so after an eighth of the window in whole frames, an empty piece asks for a
 *   receipt. A frame travels whole if it has at most 16 KiB, or a quarter of the window.
 * - A lost piece is retransmitted, and the receiver restores the order. At a connection's first loss, frames can
 *   still be lost or reordered. (Between hosts, a lost piece loses its frame.)
 * - If a follower rejects an append, the appends that wait are dropped, since it would reject them too.
 * - If the connection is lost, the waiting frames are dropped, since they must not reach the peer after a
 *   restart.
 * - If the replica closes, a piece never arrives, or nothing is confirmed for long, the waiting frames are given
 *   to the network whole. If no receipt has ever come, so are all later frames of the connection.
 * - If too much waits, or the network refuses a piece, further data is refused, and was certainly not sent. The
 *   core puts at most `inflightBytesMax` of entries into the queue at a time.
 */
export class PacedLink {
  readonly form: PieceForm;
  readonly #deps: PieceWriterDeps;
  readonly #overtaking = new Overtaking();
  readonly #queue = new PieceQueue<PacedFrame>();
  #writer: PieceWriter;
  /** Whether the network has refused what is next. */
  #isRefused = false;
  #timer: Timer | undefined;
  #silentIntervals = 0;
  /** Whether receipts arrive. A network may deliver Raft's messages, and yet drop pieces and receipts. */
  #receipts: "untried" | "arrive" | "never" = "untried";

  constructor(deps: PieceWriterDeps) {
    this.form = deps.form;
    this.#deps = deps;
    this.#writer = new PieceWriter(deps);
  }

  /** How much has yet to leave. */
  get waitingBytes(): number {
    return this.#queue.bytes;
  }

  /** Adds the buffers that this link may still read to `buffers`. */
  addUnsent(buffers: Set<ArrayBufferLike>): void {
    const frames = this.#writer.kept;
    for (const { chunks } of this.#queue.frames()) frames.push(chunks);
    for (const chunks of frames) for (const { buffer } of chunks) buffers.add(buffer);
  }

  /** Sends or queues a frame, as `Network.send` does. */
  send(chunks: readonly Uint8Array[], onSent?: () => void): boolean {
    const waitingBytes = this.#queue.bytes;
    if (this.#receipts === "never" || this.#overtaking.allows(chunks, waitingBytes)) {
      return this.#deps.send(chunks, onSent);
    }
    const bytes = bytesOf(chunks);
    if (waitingBytes === 0 && this.#writer.hasCapacity && this.#goesWhole(bytes, chunks)) {
      if (!this.#deps.send(chunks, onSent)) return false;
      this.#writer.onWhole(bytes);
      this.#watch();
      return true;
    }
    const type = frameTypeOf(chunks);
    if (waitingBytes > 0 && (this.#isRefused || waitingBytes + bytes > waitingBytesMax)) {
      // A dropped result is never sent again, so it is offered to the network, whose own queue may take it.
      return type === "forward-result" && this.#deps.send(chunks, onSent);
    }
    // Forwarded commands come back as entries. If they took the larger share, the follower would fall behind.
    this.#writer.setYields(type === "forward");
    const borrow = onSent && afterAllUsers(onSent);
    const frame = { type, chunks, skippedBytes: 0, bytes, borrow, onLeft: borrow?.() };
    this.#queue.push(frame, this.#deps.clock.now());
    if (waitingBytes > 0) return true;
    this.#flush();
    if (!this.#isRefused || this.#queue.offset > 0) return true;
    this.#queue.clear();
    return false;
  }

  /** Notes that a frame of `bytes` has come from the peer. */
  onHeard(bytes: number): void {
    this.#writer.onHeard(bytes);
  }

  /** Takes a receipt, and sends what fits into the window now. */
  onReceipt(receipt: PieceReceipt): void {
    this.#receipts = "arrive";
    const outcome = this.#writer.onReceipt(receipt);
    if (outcome === "unchanged") return;
    if (outcome === "broken") this.#beginStream();
    if (outcome === "stuck") this.release();
    this.#silentIntervals = 0;
    this.#flush();
  }

  /** Gives the network all frames that wait, whole. The peer cannot complete one that was begun in pieces. */
  release(): void {
    this.#beginStream();
    for (let frame; (frame = this.#queue.next(this.#deps.clock.now())) !== undefined;) {
      this.#deps.send(frame.chunks, frame.borrow?.());
      this.#queue.onSent(frame, frame.bytes);
    }
    this.#watch();
  }

  /** See `Network.dropAppends`. */
  dropAppends(): void {
    this.#queue.withdraw(({ type }) => type === "raft");
    this.#watch();
  }

  /** Forgets all frames, and stops the timer. */
  drop(): void {
    this.#queue.clear();
    this.#beginStream();
    this.#watch();
  }

  #goesWhole(bytes: number, chunks: readonly Uint8Array[]): boolean {
    if (bytes > splitFrameBytesMax) return true;
    if (this.#writer.mayReorder) return false;
    if (bytes <= smallFrameBytesMax) return true;
    // A network may hold back the chunks of snapshots, so that the pieces behind them would arrive first.
    return bytes <= 2 * this.#writer.stepBytes && frameTypeOf(chunks) !== "snapshot-chunk";
  }

  #beginStream(): void {
    this.#writer = new PieceWriter(this.#deps);
    this.#queue.rewind();
  }

  #flush(): void {
    this.#isRefused = false;
    while (this.#writer.hasCapacity && !this.#isRefused) {
      const frame = this.#queue.next(this.#deps.clock.now());
      if (frame === undefined) break;
      const isWhole = this.#queue.offset === 0 && this.#goesWhole(frame.bytes, frame.chunks);
      this.#isRefused = !(isWhole ? this.#sendWhole(frame) : this.#sendPiece(frame));
    }
    this.#watch();
  }

  #sendWhole(frame: PacedFrame): boolean {
    if (!this.#deps.send(frame.chunks, frame.borrow?.())) return false;
    this.#queue.onSent(frame, frame.bytes);
    this.#writer.onWhole(frame.bytes);
    return true;
  }

  #sendPiece(frame: PacedFrame): boolean {
    const data = this.#queue.pieceOf(frame, Math.min(this.#writer.stepBytes, pieceBytesMax));
    if (!this.#writer.write(data, frame.borrow)) return false;
    this.#queue.onSent(frame, bytesOf(data));
    return true;
  }

  /** Keeps the timer running for as long as a frame waits or a receipt is due. */
  #watch(): void {
    if (this.#queue.bytes === 0 && !this.#writer.isAwaiting) {
      this.#timer?.cancel();
      this.#timer = undefined;
    } else if (this.#timer === undefined) {
      this.#timer = this.#deps.clock.setTimer(this.#deps.intervalMs, this.#onInterval);
    }
  }

  readonly #onInterval = (): void => {
    this.#timer = undefined;
    if (++this.#silentIntervals > silentIntervalsMax) {
      if (this.#receipts === "untried") this.#receipts = "never";
      this.#silentIntervals = 0;
      this.release();
      return;
    }
    // The last pieces or their receipts may be lost, which only the receipt for another piece can show.
    if (this.#silentIntervals > 1) this.#writer.write([]);
    this.#flush();
    // The network refuses more although all has arrived, so waiting for capacity would not help.
    if (this.#isRefused && !this.#writer.isAwaiting) this.release();
  };
}

/** Returns a reference count for a frame's bytes, which calls `onSent` when the last user is done. */
function afterAllUsers(onSent: () => void): Borrow {
  let userCount = 0;
  return () => {
    userCount++;
    return () => {
      if (--userCount === 0) onSent();
    };
  };
}
