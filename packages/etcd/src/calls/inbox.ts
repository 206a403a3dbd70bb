import type { Message } from "@bufbuild/protobuf";

/** The requests of a stream that its handler has not taken yet. */
export class Inbox implements AsyncIterable<Message> {
  readonly #onTaken: (bytes: number) => void;
  #waiting: (readonly [request: Message, bytes: number])[] = [];
  #isComplete = false;
  #failure: Error | undefined;
  #wake: (() => void) | undefined;

  constructor(onTaken: (bytes: number) => void) {
    this.#onTaken = onTaken;
  }

  get count(): number {
    return this.#waiting.length;
  }

  add(request: Message, bytes: number): void {
    this.#waiting.push([request, bytes]);
    this.#wake?.();
  }

  /** No more will come. */
  complete(): void {
    this.#isComplete = true;
    this.#wake?.();
  }

  /** Drops what waits, and makes the iteration throw. */
  fail(error: Error): void {
    this.#failure = error;
    this.#waiting = [];
    this.#wake?.();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Message, undefined> {
    for (;;) {
      if (this.#failure !== undefined) throw this.#failure;
      const next = this.#waiting.shift();
      if (next !== undefined) {
        this.#onTaken(next[1]);
        yield next[0];
      } else if (this.#isComplete) {
        return;
      } else {
        await new Promise<void>((resolve) => (this.#wake = resolve));
      }
    }
  }
}
