import { RaftError } from "@quorate/core";

/**
 * Passes bytes from one writer to one reader, who each await a call before they make the next. It holds no
 * more than one chunk, so a slow reader exerts backpressure. Its waits have no deadlines of their own.
 */
export class Pipe {
  #written: { readonly chunk: Uint8Array; readonly resolve: () => void } | undefined;
  #reading: ((chunk: Uint8Array | undefined) => void) | undefined;
  #isEnded = false;
  #failure: { readonly error: unknown } | undefined;
  /** The functions that reject the latest write and the latest read. */
  readonly #rejections: Partial<Record<"write" | "read", (error: unknown) => void>> = {};

  /** Resolves once the reader has taken `chunk`, which it then owns. */
  write(chunk: Uint8Array): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#failure !== undefined) throw this.#failure.error;
      if (chunk.length === 0) return resolve();
      this.#rejections.write = reject;
      this.#written = { chunk, resolve };
      this.#pass();
    });
  }

  /** Resolves with the next chunk, which is never empty, or with undefined after the last one. */
  read(): Promise<Uint8Array | undefined> {
    return new Promise((resolve, reject) => {
      if (this.#failure !== undefined) throw this.#failure.error;
      this.#rejections.read = reject;
      this.#reading = resolve;
      this.#pass();
    });
  }

  /** Reads all chunks. */
  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array, void> {
    for (let chunk = await this.read(); chunk !== undefined; chunk = await this.read()) yield chunk;
  }

  /** Tells the reader that all was written. */
  end(): void {
    this.#isEnded = true;
    this.#pass();
  }

  /** Rejects the calls in progress and all later ones, with the first error that it was given. */
  fail(error: unknown = new RaftError("aborted", "the transfer was given up")): void {
    this.#failure ??= { error };
    for (const reject of Object.values(this.#rejections)) reject(this.#failure.error);
  }

  #pass(): void {
    const [written, reading] = [this.#written, this.#reading];
    if (reading === undefined || (written === undefined && !this.#isEnded)) return;
    this.#written = undefined;
    this.#reading = undefined;
    reading(written?.chunk);
    written?.resolve();
  }
}
