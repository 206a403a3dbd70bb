/**
 * How often a node tells each peer how much it has received from it, and how often the peer checks that, in
 * milliseconds. Part of the protocol between networks.
 */
export const confirmMs = 250;

/**
 * How much to send at a time where large packets get lost, in bytes: it fits into the smallest packet that
 * IPv6 allows, together with all headers and those of TLS.
 */
export const pieceBytesMax = 1024;

/** How much to send first on a connection, in bytes: it fills a packet, even where these are jumbo frames. */
export const probeBytesMin = 9216;

/**
 * After how many checks a probe is lost, apart from the time that it travels. The value is empirical.
 * `link-probe.test.ts` fails with four times this value.
 */
const probeCheckCount = 3;

/** What a check of a connection has found. */
export type LinkHealth =
  | "works"
  /** Nothing has come back for too long. */
  | "silent"
  /** The peer is alive, but has received nothing more for too long. */
  | "stuck"
  /**
   * The peer is alive, but has not received the large probe that begins the connection, although
   * small packets have arrived.
   */
  | "probe-lost"
  /**
   * The connection is idle, and it is time to find out on a new one whether large packets arrive
   * again.
   */
  | "worth-a-try";

/** How much was sent on a connection, and how much of it has arrived, in bytes. */
export interface Delivered {
  readonly sentBytes: number;
  readonly arrivedBytes: number;
}

/**
 * Detects dead connections and path MTU black holes. It finds out whether what a node sends to one peer arrives,
 * judged by what the peer confirms, since the operating system accepts data long after the path has stopped
 * working. This class only judges, and the transport acts on the result.
 *
 * In a black hole, only large packets get lost, as with a tunnel on the way whose MTU nobody learns of. The path
 * is then called *narrow*, which here says nothing about its bandwidth. Small chunks still pass, as long as each
 * waits until the one before it has arrived. As in packetization layer path MTU discovery, each connection begins
 * with a large *probe*, so that such a path is detected before a large frame is lost on it. Unlike there, the
 * exact MTU is not searched for.
 *
 * Checks are counted, not timed: after a pause of this process, the first check finds nothing new although all is
 * well, but whatever arrived meanwhile is read before the next.
 */
export class LinkProbe {
  readonly #deadCheckCount: number;
  readonly #retryMs: number;
  readonly #calmCheckCount: number;
  #narrowUntilMs = Number.NEGATIVE_INFINITY;
  #isNarrow = false;
  /** How many checks the probe may take; 0 once it has arrived, or if there is none. */
  #probeCheckCount = 0;
  #isHeard = false;
  #silentCount = 0;
  #stuckCount = 0;
  #arrivedBytes = 0;

  /**
   * A connection on which nothing moves is given up after `deadMs` milliseconds. After a probe was
   * lost, the next one follows after `retryMs`, and costs a connection if it is lost too. A peer
   * that is sent little may confirm it only once in `calmCheckCount` checks.
   */
  constructor(deadMs: number, retryMs: number, calmCheckCount = 1) {
    this.#calmCheckCount = calmCheckCount;
    this.#deadCheckCount = Math.ceil(deadMs / confirmMs);
    this.#retryMs = retryMs;
  }

  /** Whether large packets get lost, so that only chunks of `pieceBytesMax` may be sent. */
  get isNarrow(): boolean {
    return this.#isNarrow;
  }

  /** A new connection was made. `roundTripMs` is how long the peer took to answer on it. */
  begin(nowMs: number, roundTripMs: number): void {
    this.#isNarrow = nowMs < this.#narrowUntilMs;
    this.#probeCheckCount = this.#isNarrow
      ? 0
      : probeCheckCount + Math.ceil(roundTripMs / confirmMs);
    this.#isHeard = true;
    this.#silentCount = 0;
    this.#stuckCount = 0;
    this.#arrivedBytes = 0;
  }

  /** Notes that something has come back from the peer. */
  heard(): void {
    this.#isHeard = true;
  }

  /** Checks the connection. Called every `confirmMs`. */
  check({ sentBytes, arrivedBytes }: Delivered, nowMs: number): LinkHealth {
    const coveredCount = Math.min(this.#silentCount + 1, this.#calmCheckCount);
    this.#silentCount = this.#isHeard ? 0 : this.#silentCount + 1;
    if (this.#silentCount > this.#deadCheckCount) return "silent";
    const isMoving = arrivedBytes >= sentBytes || arrivedBytes > this.#arrivedBytes;
    if (isMoving) this.#stuckCount = 0;
    // A silent peer says nothing about what has arrived, so only checks that heard from it count as stuck.
    else if (this.#isHeard) this.#stuckCount += coveredCount;
    this.#isHeard = false;
    this.#arrivedBytes = arrivedBytes;
    if (arrivedBytes >= probeBytesMin) this.#probeCheckCount = 0;
    const isProbing = this.#probeCheckCount > 0;
    if (isProbing && this.#stuckCount > Math.min(this.#probeCheckCount, this.#deadCheckCount)) {
      this.#narrowUntilMs = nowMs + this.#retryMs;
      return "probe-lost";
    }
    if (this.#stuckCount > this.#deadCheckCount) return "stuck";
    const isIdle = arrivedBytes >= sentBytes;
    return this.#isNarrow && isIdle && nowMs >= this.#narrowUntilMs ? "worth-a-try" : "works";
  }
}
