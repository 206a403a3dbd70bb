import { runCommandLine } from "../src/command-line.ts";
import { commandGroups } from "../src/main.ts";
import type { Ended } from "./command-process.ts";

/**
 * Runs the command to its end in this process, one at a time: starting another process takes many times
 * longer. Not for commands that read standard input, handle signals, or are to be run from the build.
 * `onStderr` is called whenever it writes there.
 */
export async function runHere(
  commandLine: readonly string[],
  onStderr?: () => void,
): Promise<Ended> {
  const stdout = new Capture(process.stdout);
  const stderr = new Capture(process.stderr, onStderr);
  try {
    const status = await runCommandLine(commandGroups, commandLine);
    const stdoutBytes = stdout.bytes;
    const exit = { status, signal: null };
    return { exit, stdoutBytes, stdout: stdoutBytes.toString(), stderr: stderr.bytes.toString() };
  } finally {
    stdout.end();
    stderr.end();
  }
}

/** Keeps what is written to a stream, instead of writing it. */
class Capture {
  readonly #stream: NodeJS.WriteStream;
  readonly #write: NodeJS.WriteStream["write"];
  readonly #listeners: ReadonlySet<unknown>;
  readonly #chunks: Uint8Array[] = [];

  constructor(stream: NodeJS.WriteStream, onWrite?: () => void) {
    this.#stream = stream;
    this.#write = stream.write;
    this.#listeners = new Set(stream.listeners("error"));
    stream.write = (
      chunk: string | Uint8Array,
      encodingOrDone?: BufferEncoding | ((error?: Error | null) => void),
      done?: (error?: Error | null) => void,
    ): boolean => {
      this.#chunks.push(typeof chunk === "string" ? Buffer.from(chunk) : chunk);
      onWrite?.();
      queueMicrotask(() => (typeof encodingOrDone === "function" ? encodingOrDone() : done?.()));
      return true;
    };
  }

  get bytes(): Buffer {
    return Buffer.concat(this.#chunks);
  }

  /** Leaves the stream as it was, also without the listeners that the command added. */
  end(): void {
    this.#stream.write = this.#write;
    for (const listener of this.#stream.listeners("error")) {
      if (!this.#listeners.has(listener)) this.#stream.off("error", listener as () => void);
    }
  }
}
