import type { FlightFile } from "./file.ts";
import { type FlightInput, readInput } from "./input.ts";
import { OlderEntries } from "./older-entries.ts";
import { Placeholders, readerOf } from "./reader.ts";

/** What to do in one step of a replay. */
export type FlightTask =
  | { readonly kind: "input"; readonly input: FlightInput }
  /** Compare the state with a recorded one, which the file contains as `image`. */
  | { readonly kind: "look"; readonly image: Uint8Array };

/** Consecutive inputs, and the state that they lead to, if it was recorded. */
interface Run {
  readonly inputs: Uint8Array;
  /** Where each input starts. */
  readonly offsets: readonly number[];
  readonly image: Uint8Array | undefined;
}

/**
 * The steps of a file, in order. They are all skipped through once, so that malformed data is found before
 * anything is replayed, and each is read again when it is needed.
 */
export class FlightSteps {
  readonly older: OlderEntries = new OlderEntries();
  readonly placeholders: Placeholders = new Placeholders();
  readonly count: number;
  readonly #runs: Run[] = [];

  /** Throws `malformed`. */
  constructor({ parts, end }: FlightFile) {
    for (const [place, { inputs }] of parts.entries()) {
      const image = place + 1 < parts.length ? parts[place + 1]?.image : end;
      this.#runs.push({ inputs, offsets: this.#passOver(inputs), image });
    }
    this.count = this.#runs.reduce((sum, run) => sum + lengthOf(run), 0);
  }

  /** What to do after `position` steps, or undefined at the end. */
  at(position: number): FlightTask | undefined {
    let place = position;
    for (const run of this.#runs) {
      const offset = run.offsets[place];
      if (offset !== undefined) return this.#read(run.inputs.subarray(offset));
      if (place < lengthOf(run) && run.image !== undefined) {
        return { kind: "look", image: run.image };
      }
      place -= lengthOf(run);
    }
    return undefined;
  }

  #read(bytes: Uint8Array): FlightTask {
    const stream = readerOf(bytes, this.placeholders);
    for (;;) {
      const input = readInput(stream, true, new OlderEntries());
      if (input !== undefined) return { kind: "input", input };
    }
  }

  #passOver(inputs: Uint8Array): number[] {
    const stream = readerOf(inputs, this.placeholders);
    const offsets: number[] = [];
    while (stream.left > 0) {
      const { offset } = stream;
      if (readInput(stream, false, this.older) !== undefined) offsets.push(offset);
    }
    return offsets;
  }
}

function lengthOf({ offsets, image }: Run): number {
  return offsets.length + (image === undefined ? 0 : 1);
}
