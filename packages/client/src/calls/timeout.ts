/**
 * Calls `onExpiry` once `ms` have passed, but only after the event loop has polled the sockets. When this process
 * was blocked, its timers come first, though what they wait for has long arrived. So the client's scopes
 * use this as their timer.
 */
export class Timeout {
  readonly #timer: NodeJS.Timeout;
  #expiry: NodeJS.Immediate | undefined;

  constructor(ms: number, onExpiry: () => void) {
    const expire = (): unknown => (this.#expiry = setImmediate(onExpiry));
    // A browser has no such phases.
    this.#timer = setTimeout("setImmediate" in globalThis ? expire : onExpiry, ms);
  }

  /** Begins its time again. Not for browsers. */
  refresh(): void {
    clearImmediate(this.#expiry);
    this.#timer.refresh();
  }

  /** Lets the process end meanwhile. */
  unref(): this {
    this.#timer.unref?.();
    return this;
  }

  cancel(): void {
    if (this.#expiry !== undefined) clearImmediate(this.#expiry);
    clearTimeout(this.#timer);
  }
}
