import { assert } from "@quorate/core";
import { resultBytesMax, sessionResultBytesMax } from "./limits.ts";
import type { SessionName } from "./table.ts";
import { UseOrder } from "./use-order.ts";

/** The results of one session by their numbers, in the order in which they were added. */
interface Results {
  readonly name: SessionName;
  readonly bySequence: Map<number, Uint8Array>;
  bytes: number;
}

/**
 * The results of a durable state machine's commands, within the limits on their size. Dropping a result
 * here does not make the session forget that its command was applied.
 */
export class ResultCache {
  /** Only sessions that have results. */
  readonly #sessions = new UseOrder<SessionName, Results>();
  readonly #onEvicted: (name: SessionName) => void;
  #bytes = 0;

  /** `onEvicted` is called for a session whose results were evicted for those of another. */
  constructor(onEvicted: (name: SessionName) => void) {
    this.#onEvicted = onEvicted;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get(name: SessionName, sequence: number): Uint8Array | undefined {
    return this.#sessions.get(name)?.bySequence.get(sequence);
  }

  /** Makes a session the most recently used. */
  use(name: SessionName): void {
    const results = this.#sessions.get(name);
    if (results !== undefined) this.#sessions.use(name, results);
  }

  /** Adds a result unless it is too large, and drops the oldest results that then exceed a limit. */
  add(name: SessionName, sequence: number, result: Uint8Array): void {
    if (result.length > sessionResultBytesMax) return;
    const results: Results = this.#sessions.get(name) ?? { name, bySequence: new Map(), bytes: 0 };
    this.#sessions.use(name, results);
    results.bySequence.set(sequence, result);
    results.bytes += result.length;
    this.#bytes += result.length;
    for (const earliest of results.bySequence.keys()) {
      if (results.bytes <= sessionResultBytesMax) break;
      this.#drop(results, earliest);
    }
    while (this.#bytes > resultBytesMax && this.#sessions.oldest !== undefined) {
      const evicted = this.#sessions.oldest.name;
      this.dropBelow(evicted, Infinity);
      this.#onEvicted(evicted);
    }
  }

  /** Drops the results of a session whose numbers are below `floor`. */
  dropBelow(name: SessionName, floor: number): void {
    const results = this.#sessions.get(name);
    if (results === undefined) return;
    for (const sequence of results.bySequence.keys()) {
      if (sequence < floor) this.#drop(results, sequence);
    }
  }

  clear(): void {
    this.#sessions.clear();
    this.#bytes = 0;
  }

  #drop(results: Results, sequence: number): void {
    const bytes = results.bySequence.get(sequence)?.length;
    assert(bytes !== undefined, "only a result that is kept is dropped");
    results.bySequence.delete(sequence);
    results.bytes -= bytes;
    this.#bytes -= bytes;
    assert(
      results.bytes >= 0 && results.bytes <= this.#bytes,
      "the results of a session are part of all",
    );
    if (results.bySequence.size === 0) this.#sessions.delete(results.name);
  }
}
