import type { Sink } from "../api/call.ts";

/**
 * Sends what the watches of a stream have to say, in the order in which they hand it in. A message is made
 * only when its stream can take it, and is not kept while the next waits. So a slow reader holds no copies of
 * values, however many watches it has.
 */
export class WatchSender<Message> {
  readonly #sink: Sink<Message>;
  #last = Promise.resolve();

  constructor(sink: Sink<Message>) {
    this.#sink = sink;
  }

  /** Sends the messages that `makers` make, with nothing between them. Wait for this before handing in more. */
  send(makers: Iterable<() => Message>): Promise<void> {
    this.#last = this.#last.then(async () => {
      for (const make of makers) await this.#sink.send(make());
    });
    return this.#last;
  }
}
