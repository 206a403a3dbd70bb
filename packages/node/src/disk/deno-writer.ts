/** What is used of `Deno.FsFile`. */
interface DenoFile {
  seekSync(offset: number, whence: 0): number;
  write(bytes: Uint8Array): Promise<number>;
  close(): void;
}

declare const Deno: { open(path: string, options: { write: true }): Promise<DenoFile> };

/** Deno has no `writev`. Chunks are joined for one write up to this many bytes. */
const joinBytesMax = 1024 * 1024;

/**
 * Writes to a file in Deno. There, every write of `node:fs` is made on the event loop, even one with a
 * callback, so a slow disk would hold up heartbeats. Deno's own files write on another thread, but only at
 * their current position: so writes take turns.
 */
export class DenoWriter {
  readonly #file: DenoFile;
  /** Resolves once all writes so far have ended. */
  #turn: Promise<unknown> = Promise.resolve();

  private constructor(file: DenoFile) {
    this.#file = file;
  }

  /** Opens the existing file at `path`. */
  static async open(path: string): Promise<DenoWriter> {
    return new DenoWriter(await Deno.open(path, { write: true }));
  }

  /** Like `writev` of `node:fs`: it may write only the first `count` bytes. */
  writev(
    chunks: readonly Uint8Array[],
    offset: number,
    done: (error: unknown, count: number) => void,
  ): void {
    this.#turn = this.#turn
      .then(() => {
        this.#file.seekSync(offset, 0);
        return this.#file.write(headOf(chunks));
      })
      .then(
        (count) => done(null, count),
        (error: unknown) => done(error, 0),
      );
  }

  async close(): Promise<void> {
    await this.#turn;
    this.#file.close();
  }
}

/** The first bytes of `chunks` in one buffer. */
function headOf(chunks: readonly Uint8Array[]): Uint8Array {
  const [first] = chunks;
  if (first !== undefined && (chunks.length === 1 || first.length >= joinBytesMax)) return first;
  const bytes = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
  return Buffer.concat(chunks, Math.min(bytes, joinBytesMax));
}
