import { allEnded } from "@quorate/runtime";
import type { Flow } from "./platform.ts";

/** A call of `withLock`. */
export interface LockCall {
  readonly name: string;
  isRunning: boolean;
}

/**
 * The updates in progress, so that the release of a lock can wait for those of its holder. It must not wait for
 * all: the function of another update may be slow, or may itself wait for that lock.
 */
export class RunningUpdates {
  /** The calls of `withLock` from whose work the running code descends. */
  readonly lockCalls: Flow<readonly LockCall[]> | undefined;
  /** How many updates have begun. */
  count = 0;
  readonly #all = new Map<
    Promise<unknown>,
    { number: number; calls: readonly LockCall[] | undefined }
  >();

  constructor(lockCalls: Flow<readonly LockCall[]> | undefined) {
    this.lockCalls = lockCalls;
  }

  /** Counts `update` until it has settled. */
  add(update: Promise<unknown>): void {
    const end = (): boolean => this.#all.delete(update);
    this.#all.set(update, { number: this.count++, calls: this.lockCalls?.current() });
    update.then(end, end);
  }

  /**
   * Resolves when the updates after the first `count` have settled; with a `call`, only those that its work has
   * begun. Returns undefined if there are none.
   */
  ended(count: number, call: LockCall | undefined): Promise<unknown> | undefined {
    const own: Promise<unknown>[] = [];
    for (const [update, { number, calls }] of this.#all) {
      if (number >= count && (call === undefined || calls?.includes(call))) own.push(update);
    }
    return own.length === 0 ? undefined : allEnded(own);
  }
}
