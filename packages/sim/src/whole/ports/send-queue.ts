import type { Microseconds, Timeline } from "./timeline.ts";

/** How fast one direction of a link is. */
export interface LinkSpeed {
  /** May be `Infinity`. */
  readonly bytesPerSecond: number;
  /** How long a byte travels, in addition to the world's usual delay. */
  readonly distanceUs: Microseconds;
  /** Draws how long a frame waits for its lost packets to be sent again. Later frames wait behind it. */
  readonly retransmissionUs?: (() => Microseconds) | undefined;
}

/** How many bytes may wait in the process: the default of `sendQueueBytesMax` over TCP. */
const waitingBytesMax = 32 * 1024 * 1024;

/** How many bytes the kernel takes from the process before they leave. The process cannot see them. */
const kernelBytesMax = 256 * 1024;

/** A frame on its way through a `SendQueue`. */
export interface QueuedFrame {
  readonly bytes: number;
  /** The world's usual delay for this frame. */
  readonly delayUs: Microseconds;
  /** Called once the kernel has all of the frame. */
  readonly taken: () => void;
  readonly arrive: () => void;
}

/** How long `bytes` take at a rate. */
export function transferUsOf(bytes: number, bytesPerSecond: number): Microseconds {
  return Math.ceil((bytes * 1e6) / bytesPerSecond);
}

/**
 * The frames of a connection whose link has a speed. As over TCP, they leave one after the other and arrive
 * in order, so a small frame waits behind all earlier ones. Waiting frames are lost with the connection.
 */
export class SendQueue {
  readonly #timeline: Timeline;
  readonly #speed: () => LinkSpeed | undefined;
  /** The first frame is leaving. */
  readonly #frames: QueuedFrame[] = [];
  /** How many of the frames the kernel has, and their size. */
  #takenCount = 0;
  #takenBytes = 0;
  #bytes = 0;
  #lastArrival: Microseconds = 0;

  /** `speed` returns undefined once the connection has ended. */
  constructor(timeline: Timeline, speed: () => LinkSpeed | undefined) {
    this.#timeline = timeline;
    this.#speed = speed;
  }

  /** The size of the frames that have not left, in the process and in the kernel. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The size of the frames that the kernel has not taken. */
  get waitingBytes(): number {
    return this.#bytes - this.#takenBytes;
  }

  fits(bytes: number): boolean {
    return this.waitingBytes + bytes <= waitingBytesMax;
  }

  push(frame: QueuedFrame): void {
    this.#frames.push(frame);
    this.#bytes += frame.bytes;
    if (this.#frames.length === 1) this.#sendFirst();
    this.#fillKernel();
  }

  #sendFirst(): void {
    const [frame] = this.#frames;
    const speed = this.#speed();
    if (frame === undefined || speed === undefined) return;
    const timeline = this.#timeline;
    timeline.add(transferUsOf(frame.bytes, speed.bytesPerSecond), "link", () => {
      if (this.#speed() === undefined) return;
      // The frame is larger than the kernel's buffer.
      if (this.#takenCount === 0) this.#take(frame);
      this.#frames.shift();
      this.#takenCount -= 1;
      this.#takenBytes -= frame.bytes;
      this.#bytes -= frame.bytes;
      const arrival =
        timeline.now + speed.distanceUs + frame.delayUs + (speed.retransmissionUs?.() ?? 0);
      this.#lastArrival = Math.max(this.#lastArrival, arrival);
      timeline.add(this.#lastArrival - timeline.now, "frame", frame.arrive);
      this.#sendFirst();
      this.#fillKernel();
    });
  }

  #fillKernel(): void {
    for (let next; (next = this.#frames[this.#takenCount]) !== undefined;) {
      if (this.#takenBytes + next.bytes > kernelBytesMax) return;
      this.#take(next);
    }
  }

  #take(frame: QueuedFrame): void {
    this.#takenCount += 1;
    this.#takenBytes += frame.bytes;
    frame.taken();
  }
}
