const mebi = 1024 * 1024;

/** With this many unread bytes, large answers wait for the other side, and a large call blocks. */
const windowBytes = 8 * mebi;

/**
 * With this many, calls of more than 1 KiB are refused. They get so far only if the other side does not
 * respond.
 */
const unreadBytesMax = 64 * mebi;

/** After how many bytes the other side is asked how far it has read. It must be less than the window. */
const pingEveryBytes = mebi;

/**
 * Flow control between two threads: counts the bytes that one side of a link has sent and the other has yet to
 * read. The answer to a ping serves as the acknowledgement.
 */
export class ThreadWindow {
  #sentBytes = 0;
  #pingedBytes = 0;
  #readBytes = 0;
  /** There is at most one for each call that is under way. */
  #waiting: (() => void)[] = [];

  get sentBytes(): number {
    return this.#sentBytes;
  }

  get isFull(): boolean {
    return this.#sentBytes - this.#readBytes >= windowBytes;
  }

  get isOverrun(): boolean {
    return this.#sentBytes - this.#readBytes >= unreadBytesMax;
  }

  /** Counts a batch. Returns whether a ping must follow it. */
  onSent(bytes: number): boolean {
    this.#sentBytes += bytes;
    if (this.#sentBytes - this.#pingedBytes < pingEveryBytes) return false;
    this.#pingedBytes = this.#sentBytes;
    return true;
  }

  /** The other side has read everything up to `sentBytes`. */
  onRead(sentBytes: number): void {
    this.#readBytes = Math.max(this.#readBytes, sentBytes);
    if (this.#waiting.length === 0) return;
    const waiting = this.#waiting;
    let count = 0;
    this.#waiting = [];
    while (count < waiting.length && !this.isFull) waiting[count++]?.();
    this.#waiting = waiting.slice(count).concat(this.#waiting);
  }

  /** Calls `then` as soon as the window is not full, and after those who have waited longer. */
  whenOpen(then: () => void): void {
    if (this.isFull) this.#waiting.push(then);
    else then();
  }
}
