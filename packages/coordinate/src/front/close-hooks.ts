import { assert, ignoreError } from "@quorate/core";
import type { RawStore } from "@quorate/store";

/** A step of a shutdown. If it returns a promise, the next step waits for that promise. */
type CloseHook = () => unknown;

/**
 * The ordered steps by which a raw store closes. They belong to the raw store, and not to the
 * `Store` over it, because a program may call either `store.close()` or `store.raw.close()`.
 *
 * Every step runs once, even if an earlier one has failed. Steps must be added before the store
 * begins to close.
 */
export class CloseHooks {
  readonly #hooks: CloseHook[];
  #closing: Promise<void> | undefined;

  /** `closeStore` closes the store itself, and is the only step at first. */
  constructor(closeStore: CloseHook) {
    this.#hooks = [closeStore];
  }

  /**
   * Adds a step before all others, to stop something that uses the store, such as a server. If the
   * step fails, its error is ignored.
   */
  prepend(hook: CloseHook): void {
    const run = async (): Promise<unknown> => hook();
    this.#hooks.unshift(() => run().catch(ignoreError));
  }

  /** Adds a step after all others, to release something that the store uses, such as a directory. */
  append(hook: CloseHook): void {
    this.#hooks.push(hook);
  }

  /**
   * Runs the steps in order, the first of them synchronously. Settles when all have ended, and
   * rejects with the first error. Later calls return the same promise.
   */
  readonly close = (): Promise<void> => {
    if (this.#closing !== undefined) return this.#closing;
    // The first step may notify a listener that calls `close` again, so the promise must exist by then.
    let follow: ((steps: Promise<void>) => void) | undefined;
    this.#closing = new Promise((resolve) => (follow = resolve));
    follow?.(this.#run());
    return this.#closing;
  };

  async #run(): Promise<void> {
    const errors: unknown[] = [];
    for (const hook of this.#hooks.splice(0)) {
      try {
        await hook();
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw errors[0];
  }
}

/** A raw store whose `close` runs its `closeHooks`. Every store that this library opens has one. */
export interface HookedRawStore extends RawStore {
  readonly closeHooks: CloseHooks;
}

/** Makes `hook` the first step in closing `raw`, which this library must have opened. */
export function beforeClose(raw: RawStore & Partial<HookedRawStore>, hook: CloseHook): void {
  assert(raw.closeHooks !== undefined, "a store that this library opens has close hooks");
  raw.closeHooks.prepend(hook);
}
