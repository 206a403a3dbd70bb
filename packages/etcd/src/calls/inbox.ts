import type { Message } from "@bufbuild/protobuf";

type Waiting = readonly [request: Message, bytes: number];

/** The requests of a stream that its handler has not taken yet. */
export class Inbox implements AsyncIterable<Message> {
  readonly #onTaken: (bytes: number) => void;
  /** Two lists, since taking the first of a long one moves all the rest. The oldest is last in `#older`. */
  #older: Waiting[] = [];
  #newer: Waiting[] = [];
  #isComplete = false;
  #failure: Error | undefined;
  #wake: (() => void) | undefined;

  constructor(onTaken: (bytes: number) => void) {
    this.#onTaken = onTaken;
  }

  get count(): number {
    return this.#older.length + this.#newer.length;
  }

  add(request: Message, bytes: number): void {
    this.#newer.push([request, bytes]);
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
    this.#older = [];
    this.#newer = [];
    this.#wake?.();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Message, undefined> {
    for (;;) {
      if (this.#failure !== undefined) throw this.#failure;
      if (this.#older.length === 0) this.#older = this.#newer.splice(0).toReversed();
      const next = this.#older.pop();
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
