import type { AbortSignalLike } from "@quorate/runtime";
import type { Aborter, PlatformSignal, StorePlatform } from "./platform.ts";

/**
 * A signal that its owner aborts, for things that begin and end thousands of times a second. An
 * `AbortSignal`, and an error as its reason, together cost more than a write. So this signal makes
 * each of them only if somebody asks for it.
 */
export class LazySignal implements AbortSignalLike {
  readonly isLight = true;
  readonly #refresh: (() => void) | undefined;
  /** A list, since there are seldom more than two. */
  #listeners: readonly (() => void)[] = [];
  #aborter: Aborter | undefined;
  #isAborted = false;
  #reason: unknown;
  #makeReason: (() => unknown) | undefined;

  /** The signal calls `refresh` before it says whether it is aborted. */
  constructor(refresh?: () => void) {
    this.#refresh = refresh;
  }

  get aborted(): boolean {
    if (!this.#isAborted) this.#refresh?.();
    return this.#isAborted;
  }

  get reason(): unknown {
    if (this.#makeReason !== undefined) this.#reason = this.#makeReason();
    this.#makeReason = undefined;
    return this.#reason;
  }

  addEventListener(_type: "abort", listener: () => void): void {
    const listeners = this.#listeners;
    this.#listeners = listeners.length === 0 ? [listener] : [...listeners, listener];
  }

  removeEventListener(_type: "abort", listener: () => void): void {
    this.#listeners = this.#listeners.filter((other) => other !== listener);
  }

  /** Returns the signal for the user's code, which is always the same, and aborts with this one. */
  onPlatform(platform: Pick<StorePlatform, "newAbortController">): PlatformSignal {
    if (this.#aborter === undefined) {
      this.#aborter = platform.newAbortController(this.#refresh);
      if (this.#isAborted) this.#aborter.abort(this.reason);
    }
    return this.#aborter.signal;
  }

  /** Aborts the signal, unless it has aborted. `makeReason` is called at most once. */
  abort(makeReason: () => unknown): void {
    if (this.#isAborted) return;
    this.#isAborted = true;
    this.#makeReason = makeReason;
    this.#aborter?.abort(this.reason);
    for (const listener of this.#listeners) listener();
  }
}
