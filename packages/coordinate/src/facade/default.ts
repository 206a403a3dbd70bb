import { processWide, RaftError } from "@quorate/core";
import type { Store } from "./store.ts";

/** What all loaded instances of the library in this process know of the default store. */
interface Defaults {
  /** The function `defaultStore` of each of them that has asked for that store. */
  readonly openers: WeakSet<object>;
  /** The default store, while one is open. */
  store: Store | undefined;
  closedCount: number;
}

function defaults(): Defaults {
  return processWide("defaultFollowers", () => ({
    openers: new WeakSet(),
    store: undefined,
    closedCount: 0,
  }));
}

/** Declares that `opener` is the function `defaultStore`. */
export function noteDefaultOpener(opener: object): void {
  defaults().openers.add(opener);
}

/** Gives `store` to every `DefaultFollower`, until the returned function is called when that store closes. */
export function announceDefault(store: Store): () => void {
  const known = defaults();
  known.store = store;
  return () => {
    known.store = undefined;
    known.closedCount += 1;
  };
}

/**
 * Lets an adapter that was given `defaultStore` outlast one default store, as it does in a series of tests.
 * For any other source of a store, a follower does nothing.
 */
export class DefaultFollower {
  readonly #source: object;
  readonly #known = defaults();
  readonly #closedCount = this.#known.closedCount;

  constructor(source: object) {
    this.#source = source;
  }

  /** Returns the default store, if one is open. Never opens one. */
  current(): Store | undefined {
    return this.#known.openers.has(this.#source) ? this.#known.store : undefined;
  }

  /** Throws `closed` if a call of the source would open a store that was closed in this follower's lifetime. */
  checkCall(): void {
    const { openers, store, closedCount } = this.#known;
    if (openers.has(this.#source) && store === undefined && closedCount > this.#closedCount) {
      throw new RaftError("closed", "the default store is closed: call defaultStore to open it");
    }
  }
}
