import { bytesOf, framePiece, type PieceForm, type PieceReceipt } from "@quorate/wire";
import type { Clock, Random } from "../api/ports.ts";
import { randomUint52 } from "../base/random.ts";
import { smallFrameBytesMax } from "./overtaking.ts";
import { SendWindow } from "./window.ts";

/** What a stream of pieces to one peer works with. */
export interface PieceWriterDeps {
  readonly clock: Clock;
  readonly random: Random;
  /** See `WindowLimits.intervalMs`. */
  readonly intervalMs: number;
  readonly form: PieceForm;
  /** Gives a frame to the network, as `Network.send` does. */
  send(chunks: readonly Uint8Array[], onSent?: () => void): boolean;
}

/**
 * A reference count for a frame's bytes. It notes one more user, and returns the function which that user calls
 * when it is done.
 */
export type Borrow = () => () => void;

/** A piece that may have to be sent again. */
interface Unconfirmed {
  readonly frame: readonly Uint8Array[];
  readonly borrow: Borrow | undefined;
  readonly onConfirmed: (() => void) | undefined;
  /** When it was last sent. */
  atMs: number;
  /** Whether a receipt has named it, although an earlier piece is missing. */
  isAnswered: boolean;
  repeatCount: number;
}

/**
 * The bounds of the window. Both are empirical, and `SendWindow` says which links the smallest one suits.
 * `paced.test.ts` fails with four times the value of `bytesMin`.
 */
const bytesMin = 2 * smallFrameBytesMax;
const bytesMax = 64 * 1024 * 1024;

/** A piece that is lost more often than this, while others arrive, is too large for the network. */
const repeatCountMax = 8;

/** Fewer bytes than this in one measurement interval fill no link, and need no receipt. */
const receiptBytesMin = smallFrameBytesMax / 2;

/**
 * The sending side of one stream of *pieces*, the numbered fragments of frames. The peer answers each piece with
 * a *receipt*, which has a cumulative acknowledgement and, like TCP's SACK, the number of the piece that has
 * arrived.
 *
 * The writer retransmits lost pieces, since a frame of hundreds of pieces would otherwise never cross a network
 * that loses a few. As in RACK, a piece counts as lost when one that was sent sufficiently later has arrived.
 * Unlike in TCP, a loss does not by itself shrink the window. The writer's congestion window (`SendWindow`) also
 * counts the frames that travel *whole*, outside the stream, and takes the receipt of the next piece to confirm
 * those too.
 */
export class PieceWriter {
  readonly #deps: PieceWriterDeps;
  readonly #window: SendWindow;
  /** Consecutive pieces, up to the last that was sent. */
  readonly #unconfirmed: Unconfirmed[] = [];
  #streamId = 0;
  #sentCount = 0;
  #lastWithData = 0;
  #hasSeenGap = false;
  /** The bytes of the whole frames that no piece has followed yet, and since when they are counted. */
  #wholeBytes = 0;
  #wholeSinceMs = Number.NEGATIVE_INFINITY;

  constructor(deps: PieceWriterDeps) {
    this.#deps = deps;
    this.#window = new SendWindow({ bytesMin, bytesMax, intervalMs: deps.intervalMs });
  }

  /** Whether the window takes more. */
  get hasCapacity(): boolean {
    return this.#window.freeBytes > 0;
  }

  /** How many bytes one receipt should confirm, so that the window can follow the link. */
  get stepBytes(): number {
    return Math.max(bytesMin / 4, Math.floor(this.#window.bytes / 8));
  }

  /** Whether a receipt is due. */
  get isAwaiting(): boolean {
    return this.#unconfirmed.length > 0;
  }

  /** Whether a whole frame might overtake data, on a network that has lost or reordered a piece before. */
  get mayReorder(): boolean {
    return this.#hasSeenGap && this.#lastWithData > this.#confirmedCount;
  }

  /** The frames that may be sent again. */
  get kept(): (readonly Uint8Array[])[] {
    return this.#unconfirmed.map(({ frame }) => frame);
  }

  /** See `SendWindow.yields`. */
  setYields(yields: boolean): void {
    this.#window.yields = yields;
  }

  /** Counts a frame that was sent whole, and asks for a receipt if enough of them were. */
  onWhole(bytes: number): void {
    const nowMs = this.#deps.clock.now();
    if (nowMs - this.#wholeSinceMs >= this.#deps.intervalMs) {
      if (this.#wholeBytes >= receiptBytesMin) this.write([]);
      else this.#wholeBytes = 0;
      this.#wholeSinceMs = nowMs;
    }
    this.#wholeBytes += bytes;
    if (this.#wholeBytes >= Math.max(smallFrameBytesMax, this.stepBytes)) this.write([]);
  }

  /** Notes that a frame of `bytes` has come from the peer. */
  onHeard(bytes: number): void {
    if (this.isAwaiting) this.#window.onHeard(bytes, this.#deps.clock.now());
  }

  /** Sends the next piece. Returns false if the network has not taken it. */
  write(data: readonly Uint8Array[], borrow?: Borrow): boolean {
    const { clock, random } = this.#deps;
    // The first piece is empty, so it measures the round trip alone.
    if (this.#sentCount === 0 && data.length > 0 && !this.write([])) return false;
    this.#streamId ||= 1 + randomUint52(random);
    const number = this.#sentCount + 1;
    const frame = framePiece(this.#streamId, number, data, this.#deps.form);
    const onConfirmed = borrow?.();
    if (!this.#deps.send(frame, borrow?.())) return false;
    const atMs = clock.now();
    this.#sentCount = number;
    if (data.length > 0) this.#lastWithData = number;
    this.#unconfirmed.push({ frame, borrow, onConfirmed, atMs, isAnswered: false, repeatCount: 0 });
    this.#window.onSent(number, this.#wholeBytes + bytesOf(data), atMs);
    this.#wholeBytes = 0;
    this.#wholeSinceMs = atMs;
    return true;
  }

  /**
   * Takes a receipt. The stream is of no more use if it is `broken`, because the peer lacks its beginning, or
   * `stuck`, because one of its pieces never arrives.
   */
  onReceipt({
    streamId,
    number,
    received,
  }: PieceReceipt): "advanced" | "unchanged" | "broken" | "stuck" {
    if (streamId !== this.#streamId || received > this.#sentCount) return "unchanged";
    const nowMs = this.#deps.clock.now();
    const confirmed = this.#unconfirmed.splice(0, received - this.#confirmedCount);
    for (const { onConfirmed } of confirmed) onConfirmed?.();
    const answered = this.#unconfirmed[number - this.#confirmedCount - 1];
    if (answered !== undefined) {
      this.#hasSeenGap = true;
      answered.isAnswered = true;
      // Pieces that left at nearly the same time may have been reordered, so they do not count as lost.
      const lostBeforeMs = answered.atMs - this.#deps.intervalMs / 4;
      const lost = this.#unconfirmed.filter(
        // The peer may have answered the first missing piece while its buffer was too full to keep it.
        (piece, position) => piece.atMs < lostBeforeMs && (position === 0 || !piece.isAnswered),
      );
      if (lost.length > 0 && received === 0) return "broken";
      for (const piece of lost) {
        if (++piece.repeatCount > repeatCountMax) return "stuck";
        piece.atMs = nowMs;
        this.#deps.send(piece.frame, piece.borrow?.());
      }
    }
    return this.#window.onEcho(received, nowMs) ? "advanced" : "unchanged";
  }

  get #confirmedCount(): number {
    return this.#sentCount - this.#unconfirmed.length;
  }
}
