import { assert } from "@quorate/core";
import {
  bytesOf,
  decodeForward,
  decodeFrame,
  encodeForward,
  encodeFrame,
  type FrameType,
} from "@quorate/wire";

/** A frame that is to be sent. */
export interface OutgoingFrame {
  readonly type: FrameType | undefined;
  /** What travels is what follows the first `skippedBytes` of the first chunk: `bytes` in all. */
  readonly chunks: readonly Uint8Array[];
  readonly skippedBytes: number;
  readonly bytes: number;
  /** Called once the frame has left completely, has expired, or was withdrawn. */
  readonly onLeft?: (() => void) | undefined;
}

/** A waiting frame counts for so many bytes more than it has, so that tiny frames cannot fill the memory. */
const overheadBytes = 64;

/** A forwarded command that has waited for fewer milliseconds keeps its timeout, which saves decoding it. */
const longWaitMs = 200;

interface Waiting<Frame> {
  frame: Frame;
  sinceMs: number;
  next: Waiting<Frame> | undefined;
}

/**
 * The send queue of a link, between replicas or between hosts: the frames that wait while its window is full.
 * They leave in order, whole or in *pieces*, which are fragments of a frame. The link decides when the next bytes
 * may leave, and puts the pieces into its format. The time that a forwarded command waits here is taken off its
 * timeout.
 */
export class PieceQueue<Frame extends OutgoingFrame> {
  /** How much has yet to leave. It is 0 only if no frame waits. */
  bytes = 0;
  /** How much of the first frame has left. */
  offset = 0;
  #first: Waiting<Frame> | undefined;
  #last: Waiting<Frame> | undefined;

  push(frame: Frame, nowMs: number): void {
    const waiting = { frame, sinceMs: nowMs, next: undefined };
    if (this.#last === undefined) this.#first = waiting;
    else this.#last.next = waiting;
    this.#last = waiting;
    this.bytes += overheadBytes + frame.bytes;
  }

  /** Returns the first frame as it is to leave now. Commands whose time has run out are dropped before. */
  next(nowMs: number): Frame | undefined {
    for (let first; (first = this.#first) !== undefined;) {
      if (this.offset > 0 || this.#deductWait(first, nowMs)) return first.frame;
      this.#unlink(first, undefined).onLeft?.();
    }
    return undefined;
  }

  /** Returns up to `bytesMax` of the next bytes of `frame`, which is the first. Nothing is copied. */
  pieceOf(frame: Frame, bytesMax: number): Uint8Array[] {
    const data: Uint8Array[] = [];
    let start = frame.skippedBytes + this.offset;
    for (const chunk of frame.chunks) {
      if (start + bytesMax <= 0) break;
      if (start < chunk.length) data.push(chunk.subarray(Math.max(0, start), start + bytesMax));
      start -= chunk.length;
    }
    return data;
  }

  /** Notes that the next `bytes` of `frame` have left. */
  onSent(frame: Frame, bytes: number): void {
    // A network may report a lost connection from within `send`, and the queue is then already cleared.
    if (frame !== this.#first?.frame) return;
    this.offset += bytes;
    this.bytes -= bytes;
    if (this.offset < frame.bytes) return;
    this.rewind();
    this.#unlink(this.#first, undefined).onLeft?.();
  }

  /** Drops the unwanted ones among the first `countMax` frames, except one that has partly left. */
  withdraw(isUnwanted: (frame: Frame) => boolean, countMax: number = Infinity): void {
    const dropped: Frame[] = [];
    let kept = this.offset > 0 ? this.#first : undefined;
    let one = kept === undefined ? this.#first : kept.next;
    for (let count = 0; one !== undefined && count < countMax; count++, one = one.next) {
      if (isUnwanted(one.frame)) dropped.push(this.#unlink(one, kept));
      else kept = one;
    }
    for (const { onLeft } of dropped) onLeft?.();
  }

  *frames(): Iterable<Frame> {
    for (let one = this.#first; one !== undefined; one = one.next) yield one.frame;
  }

  /** Forgets the pieces that have left, so that the first frame is sent again from its beginning. */
  rewind(): void {
    this.bytes += this.offset;
    this.offset = 0;
  }

  /** Forgets all frames, and does not call their `onLeft`. */
  clear(): void {
    this.#first = this.#last = undefined;
    this.bytes = this.offset = 0;
  }

  /**
   * Takes a forwarded command's wait off its timeout, or else the leader would still append it when its
   * caller has given up. Returns false if no time is left.
   */
  #deductWait(waiting: Waiting<Frame>, nowMs: number): boolean {
    const { frame, sinceMs } = waiting;
    if (nowMs - sinceMs < longWaitMs || frame.type !== "forward") return true;
    const forward = decodeForward(decodeFrame(frame.chunks).payload);
    const timeoutMs = forward.timeoutMs - (nowMs - sinceMs);
    if (timeoutMs <= 0) return false;
    const chunks = encodeFrame("forward", encodeForward({ ...forward, timeoutMs }));
    waiting.frame = { ...frame, chunks, bytes: bytesOf(chunks) - frame.skippedBytes };
    waiting.sinceMs = nowMs;
    this.bytes += waiting.frame.bytes - frame.bytes;
    return true;
  }

  #unlink({ frame, next }: Waiting<Frame>, previous: Waiting<Frame> | undefined): Frame {
    if (previous === undefined) this.#first = next;
    else previous.next = next;
    if (next === undefined) this.#last = previous;
    this.bytes -= overheadBytes + frame.bytes;
    assert(
      (this.#first === undefined) === (this.bytes === 0),
      "only frames that wait count as bytes",
    );
    return frame;
  }
}
