import type { AbortSignalLike } from "@quorate/runtime";

/**
 * Tells the work of a request that it is no longer wanted. Every request has one, and on a server each is
 * aborted in the end. An `AbortController` is slow to create, and its abort takes an event and an exception
 * with a stack trace, even if nobody listens any more.
 */
export class RequestSignal implements AbortSignalLike {
  readonly isLight = true;
  #isAborted = false;
  /** Made on first use. */
  #listeners: Set<() => void> | undefined;

  get aborted(): boolean {
    return this.#isAborted;
  }

  addEventListener(_type: "abort", listener: () => void): void {
    (this.#listeners ??= new Set()).add(listener);
  }

  removeEventListener(_type: "abort", listener: () => void): void {
    this.#listeners?.delete(listener);
  }

  /** Calls the listeners, the first time only; not those that an earlier one removes. */
  abort(): void {
    if (this.#isAborted) return;
    this.#isAborted = true;
    const listeners = this.#listeners;
    if (listeners === undefined || listeners.size === 0) return;
    for (const listener of [...listeners]) if (listeners.has(listener)) listener();
  }
}
