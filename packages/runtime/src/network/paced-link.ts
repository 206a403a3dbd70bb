import {
  bytesOf,
  ChunkQueue,
  decodeForward,
  decodeFrame,
  encodeForward,
  encodeFrame,
  frameTypeOf,
  type PieceForm,
  type PieceReceipt,
  splitFrameBytesMax,
} from "@quorate/wire";
import type { Timer } from "../api/ports.ts";
import { Overtaking, smallFrameBytesMax } from "./overtaking.ts";
import { type Borrow, PieceWriter, type PieceWriterDeps } from "./piece-writer.ts";

/** How many bytes may wait for one peer. A larger frame is taken if nothing else waits. */
export const waitingBytesMax: number = 32 * 1024 * 1024;

/** The largest piece, in bytes. A snapshot's chunk of the default size fits into one. */
const pieceBytesMax = 264 * 1024;

/** After so many times `spanMs` without progress, the waiting frames are given to the network whole. */
const silentSpansMax = 100;

/** A forwarded command that has waited for fewer milliseconds keeps its timeout, which saves decoding it. */
const longWaitMs = 200;

/** A frame that waits for room in the window. */
interface Waiting {
  readonly chunks: readonly Uint8Array[];
  readonly bytes: number;
  readonly sinceMs: number;
  readonly borrow: Borrow | undefined;
  /** Ends the queue's own use of the bytes. */
  readonly onLeft: (() => void) | undefined;
  next: Waiting | undefined;
}

/**
 * Sends frames to one peer that takes pieces. Data leaves in order and only while the window has room, whole
 * if it is small beside the window. The frames that `Overtaking` allows leave at once.
 */
export class PacedLink {
  readonly form: PieceForm;
  readonly #deps: PieceWriterDeps;
  readonly #overtaking = new Overtaking();
  #writer: PieceWriter;
  #first: Waiting | undefined;
  #last: Waiting | undefined;
  /** What is left of the first frame, once a piece of it was sent. */
  #rest: ChunkQueue | undefined;
  #waitingBytes = 0;
  /** Whether the network has refused what is next. */
  #isRefused = false;
  #timer: Timer | undefined;
  #silentSpans = 0;
  /** Whether receipts arrive. A network may deliver Raft's messages, and yet drop pieces and receipts. */
  #receipts: "untried" | "arrive" | "never" = "untried";

  constructor(deps: PieceWriterDeps) {
    this.form = deps.form;
    this.#deps = deps;
    this.#writer = new PieceWriter(deps);
  }

  /** The size of the frames that have not left completely. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /** Adds the buffers that this link may still read to `buffers`. */
  addUnsent(buffers: Set<ArrayBufferLike>): void {
    const frames = this.#writer.kept;
    for (let one = this.#first; one !== undefined; one = one.next) frames.push(one.chunks);
    for (const chunks of frames) for (const { buffer } of chunks) buffers.add(buffer);
  }

  /** Sends or queues a frame, as `Network.send` does. */
  send(chunks: readonly Uint8Array[], onSent?: () => void): boolean {
    if (this.#receipts === "never" || this.#overtaking.allows(chunks, this.#waitingBytes)) {
      return this.#deps.send(chunks, onSent);
    }
    const bytes = bytesOf(chunks);
    const last = this.#last;
    if (last === undefined && this.#writer.hasRoom && this.#goesWhole(chunks, bytes)) {
      if (!this.#deps.send(chunks, onSent)) return false;
      this.#writer.onWhole(bytes);
      this.#watch();
      return true;
    }
    const isFull = this.#isRefused || this.#waitingBytes + bytes > waitingBytesMax;
    if (last !== undefined && isFull) {
      // A dropped result is never sent again, so it is offered to the network, whose own queue may have room.
      return frameTypeOf(chunks) === "forward-result" && this.#deps.send(chunks, onSent);
    }
    // Forwarded commands come back as entries. If they took the larger share, the follower would fall behind.
    this.#writer.setYields(frameTypeOf(chunks) === "forward");
    const borrow = onSent && afterAllUsers(onSent);
    const sinceMs = this.#deps.clock.now();
    this.#append({ chunks, bytes, sinceMs, borrow, onLeft: borrow?.(), next: undefined });
    if (last !== undefined) return true;
    this.#flush();
    if (!this.#isRefused || this.#rest !== undefined) return true;
    this.#clear();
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
    this.#silentSpans = 0;
    this.#flush();
  }

  /** Gives the network all frames that wait, whole. The peer cannot complete one that was begun in pieces. */
  release(): void {
    const first = this.#first;
    this.drop();
    for (let one = first; one !== undefined; one = one.next) {
      const chunks = this.#withTimeLeft(one);
      if (chunks !== undefined) this.#deps.send(chunks, one.onLeft);
    }
  }

  /** See `Network.dropAppends`. */
  dropAppends(): void {
    const first = this.#first;
    this.#clear();
    for (let one = first, next: Waiting | undefined; one !== undefined; one = next) {
      next = one.next;
      one.next = undefined;
      const isBegun = one === first && this.#rest !== undefined;
      if (isBegun || frameTypeOf(one.chunks) !== "raft") this.#append(one);
      else one.onLeft?.();
    }
    this.#watch();
  }

  /** Forgets all frames, and stops the timer. */
  drop(): void {
    this.#clear();
    this.#beginStream();
    this.#watch();
  }

  #append(frame: Waiting): void {
    if (this.#last === undefined) this.#first = frame;
    else this.#last.next = frame;
    this.#last = frame;
    this.#waitingBytes += frame.bytes;
  }

  #clear(): void {
    this.#first = undefined;
    this.#last = undefined;
    this.#waitingBytes = 0;
  }

  #beginStream(): void {
    this.#writer = new PieceWriter(this.#deps);
    this.#rest = undefined;
  }

  /**
   * Returns the frame as it is to leave now. A forwarded command's wait is taken off its timeout, or else the
   * leader would still append it when its caller has given up. Returns undefined if no time is left.
   */
  #withTimeLeft({ chunks, sinceMs }: Waiting): readonly Uint8Array[] | undefined {
    const waitedMs = this.#deps.clock.now() - sinceMs;
    if (waitedMs < longWaitMs || frameTypeOf(chunks) !== "forward") return chunks;
    const forward = decodeForward(decodeFrame(chunks).payload);
    const timeoutMs = forward.timeoutMs - waitedMs;
    if (timeoutMs <= 0) return undefined;
    return encodeFrame("forward", encodeForward({ ...forward, timeoutMs }));
  }

  #goesWhole(chunks: readonly Uint8Array[], bytes: number): boolean {
    if (bytes > splitFrameBytesMax) return true;
    if (this.#writer.mayReorder) return false;
    if (bytes <= smallFrameBytesMax) return true;
    // A network may hold back the chunks of snapshots, so that the pieces behind them would arrive first.
    return bytes <= 2 * this.#writer.stepBytes && frameTypeOf(chunks) !== "snapshot-chunk";
  }

  #flush(): void {
    this.#isRefused = false;
    while (this.#first !== undefined && this.#writer.hasRoom && !this.#isRefused) {
      const first = this.#first;
      const chunks = this.#rest === undefined ? this.#withTimeLeft(first) : first.chunks;
      if (chunks === undefined) {
        this.#remove(first);
        continue;
      }
      const isWhole = this.#rest === undefined && this.#goesWhole(chunks, first.bytes);
      this.#isRefused = !(isWhole
        ? this.#sendWhole(first, chunks)
        : this.#sendPiece(first, chunks));
    }
    this.#watch();
  }

  #sendWhole(frame: Waiting, chunks: readonly Uint8Array[]): boolean {
    if (!this.#deps.send(chunks, frame.borrow?.())) return false;
    this.#remove(frame);
    this.#writer.onWhole(frame.bytes);
    return true;
  }

  #sendPiece(frame: Waiting, chunks: readonly Uint8Array[]): boolean {
    const rest = this.#rest ?? new ChunkQueue(chunks);
    const data: Uint8Array[] = [];
    rest.take(data, Math.min(this.#writer.stepBytes, pieceBytesMax));
    if (!this.#writer.write(data, frame.borrow)) {
      this.#rest &&= new ChunkQueue([...data, ...rest.chunks]);
      return false;
    }
    if (rest.isEmpty) this.#remove(frame);
    else if (frame === this.#first) this.#rest = rest;
    return true;
  }

  #remove(frame: Waiting): void {
    // A network may report a lost connection from within `send`.
    if (frame !== this.#first) return;
    this.#first = frame.next;
    if (frame.next === undefined) this.#last = undefined;
    this.#rest = undefined;
    this.#waitingBytes -= frame.bytes;
    frame.onLeft?.();
  }

  /** Keeps the timer running for as long as a frame waits or a receipt is due. */
  #watch(): void {
    if (this.#first === undefined && !this.#writer.isAwaiting) {
      this.#timer?.cancel();
      this.#timer = undefined;
    } else if (this.#timer === undefined) {
      this.#timer = this.#deps.clock.setTimer(this.#deps.spanMs, this.#onSpan);
    }
  }

  readonly #onSpan = (): void => {
    this.#timer = undefined;
    if (++this.#silentSpans > silentSpansMax) {
      if (this.#receipts === "untried") this.#receipts = "never";
      this.#silentSpans = 0;
      this.release();
      return;
    }
    // The last pieces or their receipts may be lost, which only the receipt for another piece can show.
    if (this.#silentSpans > 1) this.#writer.write([]);
    this.#flush();
    // The network refuses more although all has arrived, so waiting for room would not help.
    if (this.#isRefused && !this.#writer.isAwaiting) this.release();
  };
}

/** Returns a `Borrow` that calls `onSent` when the last user is done. */
function afterAllUsers(onSent: () => void): Borrow {
  let userCount = 0;
  return () => {
    userCount++;
    return () => {
      if (--userCount === 0) onSent();
    };
  };
}
