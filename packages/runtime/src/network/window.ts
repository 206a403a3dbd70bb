/** The bounds of a window. */
export interface WindowLimits {
  readonly bytesMin: number;
  readonly bytesMax: number;
  /** The time over which the link's rate is measured. A frame waits about twice as long behind others. */
  readonly spanMs: number;
}

/** Some bytes, and when they were sent or confirmed. */
interface Portion {
  bytes: number;
  readonly atMs: number;
}

/**
 * How many bytes may be on their way to a peer. Whatever the network has taken waits in one line, in the
 * process, the kernel and the routers, and a heartbeat waits behind all of it. So the window is what the link
 * has been seen to carry in its shortest round trip and two spans.
 *
 * The latest span is counted twice for that. So a window that is confirmed all at once doubles, however late
 * that happens: distance and a busy event loop delay confirmations, but only a narrow link spreads them out.
 * A light load says nothing about the link, so the window shrinks only when confirmations are late.
 */
export class SendWindow {
  readonly #limits: WindowLimits;
  readonly #sent: (Portion & { readonly number: number })[] = [];
  /** What was confirmed within the last round trip and span. */
  readonly #confirmed: Portion[] = [];
  #sentBytes = 0;
  #bytes: number;
  #roundTripMsMin = Number.POSITIVE_INFINITY;

  constructor(limits: WindowLimits) {
    this.#limits = limits;
    this.#bytes = limits.bytesMin;
  }

  /** The size of the window. */
  get bytes(): number {
    return this.#bytes;
  }

  /** How many more bytes fit into it; negative if it is overdrawn. */
  get roomBytes(): number {
    return this.#bytes - this.#sentBytes;
  }

  /** Notes that `bytes` have left, which the peer will confirm by `number`. Numbers ascend. */
  onSent(number: number, bytes: number, atMs: number): void {
    this.#sent.push({ number, bytes, atMs });
    this.#sentBytes += bytes;
  }

  /** Notes that everything up to the number `echo` has arrived or is lost. Returns whether that is news. */
  onEcho(echo: number, nowMs: number): boolean {
    let count = 0;
    let bytes = 0;
    for (const sent of this.#sent) {
      if (sent.number > echo) break;
      count++;
      bytes += sent.bytes;
    }
    const last = this.#sent[count - 1];
    if (last === undefined) return false;
    this.#sent.splice(0, count);
    const { bytesMin, spanMs } = this.#limits;
    // A host confirms a few bytes whenever it suits it, which says nothing about the link.
    const wasLoaded = 2 * this.#sentBytes >= bytesMin;
    this.#sentBytes -= bytes;
    const roundTripMs = nowMs - last.atMs;
    this.#roundTripMsMin = Math.min(this.#roundTripMsMin, roundTripMs);
    const isLate = wasLoaded && roundTripMs > this.#roundTripMsMin + spanMs;
    this.#bytes = Math.max(this.#measure(bytes, nowMs), isLate ? 0 : this.#bytes);
    return true;
  }

  /** Records that `bytes` were confirmed, and returns the window that the recent confirmations justify. */
  #measure(bytes: number, nowMs: number): number {
    const { bytesMin, bytesMax, spanMs } = this.#limits;
    const confirmed = this.#confirmed;
    const latest = confirmed.at(-1);
    // Confirmations that are close together share an item, so that the list stays short.
    if (latest !== undefined && nowMs - latest.atMs < spanMs / 16) latest.bytes += bytes;
    else confirmed.push({ bytes, atMs: nowMs });
    const sinceMs = nowMs - spanMs - this.#roundTripMsMin;
    while ((confirmed[0]?.atMs ?? nowMs) < sinceMs) confirmed.shift();
    let sum = 0;
    for (const one of confirmed) sum += nowMs - one.atMs < spanMs ? 2 * one.bytes : one.bytes;
    return Math.min(bytesMax, Math.max(bytesMin, sum));
  }
}
