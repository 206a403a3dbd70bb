import { ConnectionError, Reason } from "./protocol.ts";

/** What a client may waste without having earned it: at a stretch, and then in each second. As in nghttp2. */
const burstCount = 1000;
const countPerSecond = 33;
/** The frames of overhead that a stream earns, and so does each frame of an answer's body. */
const earnedFrameCount = 10;
/** How many more streams may be reset or refused once the client is told to leave: they were on their way. */
const lateResetCountMax = 100_000;

/**
 * Keeps what a client wastes in proportion to what it uses. nghttp2 counts every reset, which would cut off a
 * client that cancels its watches, or whose deadlines all pass during an election.
 *
 * When the budget for resets is used up, the client gets `GOAWAY` without an error: open calls continue, and
 * gRPC moves new ones to a new connection. When that for overhead is, the connection is closed. Pings count
 * towards neither.
 */
export class FloodGuard {
  readonly #resets = new TokenBucket();
  readonly #overhead = new TokenBucket();

  /** Whether the client should begin no more streams here. */
  get hasTooManyResets(): boolean {
    return this.#resets.count < 0;
  }

  /** A stream has begun, or a frame of an answer's body is sent. */
  onUse(): void {
    this.#overhead.count += earnedFrameCount;
  }

  /** An answer is complete. */
  onAnswer(): void {
    this.#resets.count += 1;
  }

  /** A stream is cancelled at once, refused, or reset for a mistake. Throws a `ConnectionError`. */
  onReset(): void {
    if (this.#resets.take() < -lateResetCountMax) {
      throw new ConnectionError(Reason.calm, "too many streams are reset");
    }
  }

  /** A frame has come that is no part of a request, or an empty one. Throws a `ConnectionError`. */
  onOverhead(): void {
    if (this.#overhead.take() < 0) {
      throw new ConnectionError(Reason.calm, "too many frames carry nothing");
    }
  }
}

/** Time fills it up to `burstCount`. What is earned may exceed that. */
class TokenBucket {
  count = burstCount;
  #filledAt = performance.now();

  /** Takes a token, if need be as a debt, and returns how many are left. */
  take(): number {
    const now = performance.now();
    const filled = this.count + ((now - this.#filledAt) * countPerSecond) / 1000;
    this.#filledAt = now;
    this.count = Math.max(this.count, Math.min(filled, burstCount)) - 1;
    return this.count;
  }
}
