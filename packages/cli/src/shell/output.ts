import { CommandError } from "./exit-status.ts";

/** How much to collect before writing it, in characters. */
const chunkLength = 64 * 1024;

/**
 * Standard output for long texts: lines are written as fast as they are read, and at most one chunk of them
 * is held. Once the reader has gone, `isOpen` is false, and lines are discarded.
 */
export class Output {
  #waiting = "";
  #isOpen = true;

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Writes a line, given without its line end. */
  async line(text: string): Promise<void> {
    this.#waiting += `${text}\n`;
    if (this.#waiting.length >= chunkLength) await this.flush();
  }

  /** Writes what is still held. Call this at the end. */
  async flush(): Promise<void> {
    const text = this.#waiting;
    this.#waiting = "";
    if (text === "" || !this.#isOpen) return;
    this.#isOpen = await writeOutput(text);
  }
}

/**
 * Writes `data` to standard output. Resolves with whether anybody still reads it. Throws `CommandError` if it
 * cannot be written, for example to a file on a full disk.
 */
export function writeOutput(data: string | Uint8Array): Promise<boolean> {
  return new Promise((resolve, reject) => {
    process.stdout.write(data, (error?: NodeJS.ErrnoException | null) => {
      const isWritten = error === null || error === undefined;
      if (isWritten || error.code === "EPIPE") resolve(isWritten);
      else reject(new CommandError(`the output is incomplete: ${error.message}`));
    });
  });
}

let printer = (text: string): unknown => process.stdout.write(text);

/** Writes a short text and a line end to standard output. */
export function print(text: string): void {
  printer(`${text}\n`);
}

/** Runs `work`, during which `print` writes through `other`. */
export function withPrinter<T>(other: typeof printer, work: () => Promise<T>): Promise<T> {
  const usual = printer;
  printer = other;
  return work().finally(() => (printer = usual));
}
