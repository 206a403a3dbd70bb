import { assert } from "@quorate/core";

/** The removed groups of one name that are still being closed and deleted on this host. */
interface Ending {
  count: number;
  readonly listeners: Set<() => void>;
}

/**
 * Keeps a new group from getting its state machine while a removed group of the same name is still ending on
 * this host. A program keeps durable state under the name of a group, so the two would share that state: the
 * old copy could write into it from an apply that is still running, or be opened on it after a crash.
 */
export class Endings {
  /** The key is undefined for groups that the catalog has forgotten, which may have had any name. */
  readonly #byName = new Map<string | undefined, Ending>();

  /** A removed group called `name` is ending, until the returned function is called. */
  begin(name: string | undefined): () => void {
    const ending = this.#byName.get(name) ?? { count: 0, listeners: new Set() };
    this.#byName.set(name, ending);
    ending.count += 1;
    return () => {
      assert(
        this.#byName.get(name) === ending,
        "a name is held back until all its groups have ended",
      );
      ending.count -= 1;
      if (ending.count > 0) return;
      this.#byName.delete(name);
      for (const listener of ending.listeners) listener();
    };
  }

  /** Whether a new group called `name` must wait. If so, `onEnded` is called when it may ask again. */
  holdsBack(name: string, onEnded: () => void): boolean {
    const ending = this.#byName.get(name) ?? this.#byName.get(undefined);
    ending?.listeners.add(onEnded);
    return ending !== undefined;
  }
}
