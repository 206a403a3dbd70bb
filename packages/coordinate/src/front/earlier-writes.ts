import { allEnded } from "@quorate/runtime";

/** The writes that began between two calls of `EarlierWrites.ended`. */
interface Generation {
  count: number;
  onEnded?: () => void;
}

/**
 * Lets the release of a lock wait for the writes before it. A client's requests take several connections,
 * and are retried one by one, so a write could otherwise take effect under the next holder.
 */
export class EarlierWrites {
  #current: Generation = { count: 0 };
  #older: Promise<void> | undefined;

  /** Counts `write` until it has settled. */
  add(write: Promise<unknown>): void {
    const generation = this.#current;
    const end = (): void => {
      if (--generation.count === 0) generation.onEnded?.();
    };
    generation.count += 1;
    write.then(end, end);
  }

  /** Resolves when all writes so far have settled. Returns undefined if they already have. */
  ended(): Promise<void> | undefined {
    const generation = this.#current;
    if (generation.count === 0) return this.#older;
    this.#current = { count: 0 };
    const ending = new Promise<void>((resolve) => (generation.onEnded = resolve));
    const older = allEnded([this.#older, ending]).then(() => {
      if (this.#older === older) this.#older = undefined;
    });
    return (this.#older = older);
  }
}
