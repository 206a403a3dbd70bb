/** How many bytes of answers may wait for one reader, which is two of the largest, and for all readers. */
const bytesMax = { one: 96 * 1024 * 1024, all: 192 * 1024 * 1024 };

/** A stream, as far as its backlog matters. */
interface Reader {
  /** Since when it has taken nothing of what waits for it. */
  readonly movedAtMs: number;
  readonly events: { destroy(): unknown };
}

/** The answers that wait for the readers of one server or handler. An answer that waits for several counts once. */
export class Backlog {
  readonly #answersOf = new Map<Reader, Uint8Array[]>();
  readonly #readerCounts = new Map<Uint8Array, number>();
  #bytes = 0;

  /** `answer` begins to wait for `reader`. Beyond a limit, this ends the slowest streams. */
  add(reader: Reader, answer: Uint8Array): void {
    const answers = this.#answersOf.getOrInsert(reader, []);
    answers.push(answer);
    this.#count(answer, 1);
    if (answers.reduce((sum, { length }) => sum + length, 0) > bytesMax.one) this.end(reader);
    if (this.#bytes <= bytesMax.all) return;
    for (const slow of [...this.#answersOf.keys()].sort((a, b) => a.movedAtMs - b.movedAtMs)) {
      if (this.#bytes > bytesMax.all) this.end(slow);
    }
  }

  /** The oldest answer of `reader` no longer waits. */
  shift(reader: Reader): void {
    const answers = this.#answersOf.get(reader) ?? [];
    for (const answer of answers.splice(0, 1)) this.#count(answer, -1);
    if (answers.length === 0) this.#answersOf.delete(reader);
  }

  /** Ends the stream of `reader`, and forgets its answers. */
  end(reader: Reader): void {
    while (this.#answersOf.has(reader)) this.shift(reader);
    reader.events.destroy();
  }

  #count(answer: Uint8Array, change: 1 | -1): void {
    const before = this.#readerCounts.get(answer) ?? 0;
    if (before + change === 0) this.#readerCounts.delete(answer);
    else this.#readerCounts.set(answer, before + change);
    if (before === 0 || before + change === 0) this.#bytes += change * answer.length;
  }
}
