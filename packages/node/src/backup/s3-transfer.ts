import { Readable } from "node:stream";
import { type Clock, Scope, type Timer } from "@quorate/runtime";

/**
 * How long a request may take, or a stream may wait for its next chunk to be sent, in milliseconds.
 * Older clients no longer notice silence once an answer has begun.
 */
const stallMs = 60_000;

/** Watches one request to S3, so that it ends and frees its connection whatever the other side does. */
export class Transfer {
  readonly #clock: Clock;
  readonly #aborting = new AbortController();
  #timer: Timer | undefined;
  #stream: Readable | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The options to give to the client with the request. */
  get options(): { abortSignal: AbortSignal } {
    return { abortSignal: this.#aborting.signal };
  }

  /** Returns `chunks` as the body of the request. */
  streamOf(chunks: AsyncIterable<Uint8Array>): Readable {
    this.#stream = Readable.from(this.#watched(chunks), { objectMode: false });
    // The client does not notice that a body has failed, and would wait for the rest of it.
    return this.#stream.on("error", (error) => this.#aborting.abort(error));
  }

  /** Settles as `answer` does, unless the request stalls or its body fails. */
  async wait<Answer>(answer: Promise<Answer>): Promise<Answer> {
    this.#restartTimer();
    try {
      // After an abort, the client may never settle, and its error would not give the reason.
      return await new Scope(this.#clock, this.#aborting.signal).wait("the bucket", answer);
    } finally {
      this.#timer?.cancel();
      if (this.#stream?.readableEnded === false) {
        this.#aborting.abort();
        this.#stream.destroy();
      }
    }
  }

  async *#watched(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      this.#restartTimer();
      yield chunk;
    }
  }

  #restartTimer(): void {
    this.#timer?.cancel();
    if (this.#aborting.signal.aborted) return;
    this.#timer = this.#clock.setTimer(stallMs, () =>
      this.#aborting.abort(new Error(`the request has stalled for ${stallMs / 1000} s`)),
    );
  }
}
