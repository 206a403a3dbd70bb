import type { Writable } from "node:stream";
import type { LogSink } from "./log.ts";

/** How much may wait for the reader of a log, in bytes. */
const waitingBytesMax = 1024 * 1024;

/** A log that goes to a stream. If its reader stops reading, lines are dropped, rather than kept forever. */
export class LogOutput implements LogSink {
  readonly #stream: Writable;
  readonly #onDropped: (count: number) => void;
  #droppedCount = 0;

  /** `onDropped` is called with the number of lines that were dropped, once the stream accepts more. */
  constructor(stream: Writable, onDropped: (count: number) => void) {
    this.#stream = stream;
    this.#onDropped = onDropped;
  }

  write(line: string): void {
    if (this.#stream.writableLength < waitingBytesMax) {
      this.#stream.write(line);
      return;
    }
    if (this.#droppedCount++ === 0) this.#stream.once("drain", () => this.#report());
  }

  #report(): void {
    const count = this.#droppedCount;
    this.#droppedCount = 0;
    this.#onDropped(count);
  }
}
