import { messageOf, RaftError } from "@quorate/core";
import { isStateDamage } from "../api/failure.ts";

/** The forms in which a state machine can provide its state. */
export type SnapshotChunks = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/**
 * Divides the chunks of a state machine, which can have any length, into slices of the requested length.
 * Holds at most one chunk at a time. Calls must not overlap.
 */
export class SnapshotContent {
  readonly #chunks: SnapshotChunks;
  #iterator: Iterator<Uint8Array> | AsyncIterator<Uint8Array> | undefined;
  /** The current chunk, and how much of it was taken. */
  #chunk: Uint8Array = new Uint8Array(0);
  #takenBytes = 0;
  #isOver = false;

  constructor(chunks: SnapshotChunks) {
    this.#chunks = chunks;
  }

  /**
   * Fills `slice` with the next bytes, and returns it; only its beginning if fewer remain. Rejects with
   * `snapshot_failed` if the state machine throws, or returns anything but bytes.
   */
  async readInto(slice: Uint8Array): Promise<Uint8Array> {
    const { length } = slice;
    let filled = 0;
    while (filled < length) {
      if (this.#takenBytes === this.#chunk.length && !(await this.#next())) break;
      const part = this.#chunk.subarray(this.#takenBytes, this.#takenBytes + length - filled);
      slice.set(part, filled);
      filled += part.length;
      this.#takenBytes += part.length;
    }
    return slice.subarray(0, filled);
  }

  /** Stops reading, and lets the state machine know. Rejects with `snapshot_failed`. */
  async close(): Promise<void> {
    if (this.#isOver) return;
    this.#isOver = true;
    await orFailed(async () => this.#iterator?.return?.());
  }

  async #next(): Promise<boolean> {
    if (this.#isOver) return false;
    const result = await orFailed(async () => {
      this.#iterator ??= iteratorOf(this.#chunks);
      return this.#iterator.next();
    });
    if (result.done === true) {
      this.#isOver = true;
      return false;
    }
    if (!(result.value instanceof Uint8Array)) {
      throw new RaftError(
        "snapshot_failed",
        "the state machine returned a chunk that is not a Uint8Array",
      );
    }
    this.#chunk = result.value;
    this.#takenBytes = 0;
    return true;
  }
}

function iteratorOf(chunks: SnapshotChunks): Iterator<Uint8Array> | AsyncIterator<Uint8Array> {
  return Symbol.asyncIterator in chunks
    ? chunks[Symbol.asyncIterator]()
    : chunks[Symbol.iterator]();
}

/** The result of `work`; rejects with `snapshot_failed` if the state machine throws in it. */
export async function orFailed<T>(work: () => T | PromiseLike<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw snapshotFailed(error);
  }
}

/** The error for a snapshot that the state machine could not provide. Damage keeps its own error. */
export function snapshotFailed(error: unknown): RaftError {
  if (isStateDamage(error)) return error;
  return new RaftError("snapshot_failed", `the state machine: ${messageOf(error)}`, {
    cause: error,
  });
}

/** Returns `step`, and has it reported if the wait for `what` takes too long. */
export type Watch = <T>(what: string, step: Promise<T>) => Promise<T>;
