import type { AbortSignalLike } from "@quorate/runtime";

/**
 * Tells the work of a request that it is no longer wanted. Every request has one, and on a server each is
 * aborted in the end. An `AbortController` is slow to create, and its abort takes an event and an exception
 * with a stack trace, even if nobody listens any more.
 */
export class RequestSignal implements AbortSignalLike {
  #isAborted = false;
  #listeners: readonly (() => void)[] = [];

  get aborted(): boolean {
    return this.#isAborted;
  }

  addEventListener(_type: "abort", listener: () => void): void {
    if (!this.#listeners.includes(listener)) this.#listeners = [...this.#listeners, listener];
  }

  removeEventListener(_type: "abort", listener: () => void): void {
    this.#listeners = this.#listeners.filter((each) => each !== listener);
  }

  /** Calls the listeners, the first time only; not those that an earlier one removes. */
  abort(): void {
    if (this.#isAborted) return;
    this.#isAborted = true;
    for (const listener of this.#listeners) if (this.#listeners.includes(listener)) listener();
  }
}
