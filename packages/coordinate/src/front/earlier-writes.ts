import { allEnded } from "@quorate/runtime";

/** The writes that began between two calls of `EarlierWrites.ended`. */
interface Generation {
  count: number;
  onEnded: (() => void) | undefined;
  /** Counts one write as settled. */
  readonly end: () => void;
}

function newGeneration(): Generation {
  const end = (): void => {
    if (--generation.count === 0) generation.onEnded?.();
  };
  const generation: Generation = { count: 0, onEnded: undefined, end };
  return generation;
}

/**
 * Lets the release of a lock wait for the writes before it, which could otherwise take effect under the next
 * holder. A client's requests take several connections. A member sends its writes in order, but may have to
 * repeat one without knowing whether its leader has accepted a later one.
 */
export class EarlierWrites {
  #current = newGeneration();
  #older: Promise<void> | undefined;

  /** Counts `write` until it has settled. */
  add(write: Promise<unknown>): void {
    const generation = this.#current;
    generation.count += 1;
    write.then(generation.end, generation.end);
  }

  /** Resolves when all writes so far have settled. Returns undefined if they already have. */
  ended(): Promise<void> | undefined {
    const generation = this.#current;
    if (generation.count === 0) return this.#older;
    this.#current = newGeneration();
    const ending = new Promise<void>((resolve) => (generation.onEnded = resolve));
    const older = allEnded([this.#older, ending]).then(() => {
      if (this.#older === older) this.#older = undefined;
    });
    return (this.#older = older);
  }
}
