/** The bounds of the window, in bytes. */
const windowBytesMin = 128 * 1024;
const windowBytesMax = 8 * 1024 * 1024;

/** A receiver confirms at once when this many bytes have arrived. Far less than the smallest window. */
export const confirmBytes: number = 32 * 1024;

/** A bundle that is on its way. */
interface Sent {
  readonly number: number;
  readonly bytes: number;
  readonly atMs: number;
}

/**
 * How much may be on its way to another host. Whatever the network has taken waits in one line, in the
 * process, the kernel and the routers, and a heartbeat waits behind all of it. So the window grows only while
 * bundles are confirmed nearly as fast as on an empty link, and shrinks when they take longer.
 */
export class SendWindow {
  readonly #delayMsMax: number;
  readonly #sent: Sent[] = [];
  #sentBytes = 0;
  #bytes = windowBytesMin;
  #roundTripMsMin = Number.POSITIVE_INFINITY;

  /** `delayMsMax`: how long a bundle should wait behind others at most. */
  constructor(delayMsMax: number) {
    this.#delayMsMax = delayMsMax;
  }

  /** The size of the window. */
  get bytes(): number {
    return this.#bytes;
  }

  /** How many more bytes fit into it; negative if it is overdrawn. */
  get roomBytes(): number {
    return this.#bytes - this.#sentBytes;
  }

  /** The bundle `number` has left. */
  onSent(number: number, bytes: number, atMs: number): void {
    this.#sent.push({ number, bytes, atMs });
    this.#sentBytes += bytes;
  }

  /** The bundle `echo` has arrived, and so those before it have, or are lost. Returns when it was sent. */
  onEcho(echo: number, nowMs: number): number | undefined {
    let count = 0;
    let bytes = 0;
    for (const sent of this.#sent) {
      if (sent.number > echo) break;
      count++;
      bytes += sent.bytes;
    }
    const last = this.#sent[count - 1];
    if (last === undefined) return undefined;
    this.#sent.splice(0, count);
    const wasUsed = 2 * this.#sentBytes >= this.#bytes;
    this.#sentBytes -= bytes;
    const roundTripMs = nowMs - last.atMs;
    this.#roundTripMsMin = Math.min(this.#roundTripMsMin, roundTripMs);
    // Less than `confirmBytes` is confirmed whenever it suits the receiver, which says nothing of the link.
    if (bytes >= confirmBytes) {
      const isLate = roundTripMs > this.#roundTripMsMin + this.#delayMsMax;
      const wanted = isLate ? this.#bytes - bytes / 2 : this.#bytes + (wasUsed ? bytes / 2 : 0);
      this.#bytes = Math.min(windowBytesMax, Math.max(windowBytesMin, Math.floor(wanted)));
    }
    return last.atMs;
  }
}
