import { type Frame, FrameReader, type Piece, splitFrameBytesMax } from "@quorate/wire";

/**
 * The size of the buffer for pieces that arrive after a gap. A piece beyond it counts as lost, and is sent again.
 * Both values are empirical.
 */
const earlyBytesMax = 16 * 1024 * 1024;
const earlyCountMax = 4096;

/**
 * Reassembles the frames of one stream from their *pieces*, numbered fragments that may arrive twice and in any
 * order. Like a TCP receiver, it buffers what follows a gap, and delivers each byte once and in order.
 */
export class PieceReader {
  readonly streamId: number;
  readonly #frames = new FrameReader({ frameBytesMax: splitFrameBytesMax });
  readonly #early = new Map<number, Uint8Array>();
  #earlyBytes = 0;
  #received = 0;

  constructor(streamId: number) {
    this.streamId = streamId;
  }

  /** How many pieces have arrived without a gap, which a receipt reports as a cumulative acknowledgement. */
  get received(): number {
    return this.#received;
  }

  /**
   * Takes a piece, and returns the frames that are complete now. Throws like a `FrameReader`, and must not be
   * used afterwards.
   */
  add({ number, data }: Piece): Frame[] {
    const early = this.#early;
    const frames: Frame[] = [];
    if (number <= this.#received || early.has(number)) return frames;
    if (number > this.#received + 1) {
      const bytes = this.#earlyBytes + data.length;
      if (bytes > earlyBytesMax || early.size >= earlyCountMax) return frames;
      // The piece is copied, since a view would keep its whole buffer alive, which is more than is counted.
      early.set(number, new Uint8Array(data));
      this.#earlyBytes = bytes;
      return frames;
    }
    for (let next: Uint8Array | undefined = data; next !== undefined;) {
      for (const frame of this.#frames.push(next)) frames.push(frame);
      early.delete(++this.#received);
      next = early.get(this.#received + 1);
      this.#earlyBytes -= next?.length ?? 0;
    }
    return frames;
  }
}
