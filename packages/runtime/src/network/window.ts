import { assert } from "@quorate/core";
import { BaseRoundTrip } from "./base-round-trip.ts";

/** The bounds of a window. */
export interface WindowLimits {
  readonly bytesMin: number;
  readonly bytesMax: number;
  /** The interval over which the link's throughput is measured. A frame queues for about two intervals. */
  readonly intervalMs: number;
  /** How much longer a round trip may take if the peer sends nearly all the data. By default, three intervals. */
  readonly opposedMs?: number;
}

/** Some bytes, and when they were sent or confirmed. */
interface Portion {
  bytes: number;
  readonly atMs: number;
}

/** Bytes in flight: they were sent, and are not confirmed yet. */
interface Sent extends Portion {
  readonly number: number;
  /** How much was in flight when they had left, and how much had come from the peer by then. */
  readonly flightBytes: number;
  readonly heardBytes: number;
  /** The longest time since then in which nothing came from the peer. */
  silentMs: number;
}

/** A silence of up to so many intervals is put down to a pause of either process, and not to the link. */
const pauseIntervalsMax = 3;

/**
 * The congestion window of one link: how many bytes may be *in flight* to a peer, which is from sending until the
 * peer confirms them. Whatever the network has taken waits in one FIFO queue, in the process, the kernel and the
 * routers, and a heartbeat waits behind all of it. TCP fills those buffers, and a heartbeat that is late causes
 * an election. So this window, on top of TCP's own, keeps them short.
 *
 * As in BBR, the window is the bandwidth-delay product plus some headroom: what the link has been seen to carry
 * in its *base round trip*, the one without any queue, and in two measurement *intervals* (`intervalMs`). Unlike BBR,
 * it does not space out its sending, and never drains the link to measure the base round trip.
 *
 * What was confirmed in the latest interval counts twice, which gives the second interval. So a window that is
 * confirmed all at once doubles, however late that happens. That is right because distance and a busy event loop
 * delay confirmations, but only a narrow link spreads them out. A light load says nothing about the link, so the
 * window shrinks only when confirmations are late.
 *
 * While the peer sends much data too, confirmations wait behind that data and arrive in bunches (ACK
 * compression), which would pass for a wide link. The window is then steered towards a target for the round trip,
 * as in LEDBAT. Both sides see the same round trip, so a side's target rises as its share falls, or the other
 * would starve it.
 *
 * The window has these limits:
 *
 * - The smallest window must cross a link well within an election timeout. With the default options, large
 *   commands still cost an occasional election if three replicas share 2 Mbit/s, but not at 4 Mbit/s. The
 *   smallest window between hosts is four times as large.
 * - If a link narrows after a heavy load, one window of the old size delays the heartbeats.
 * - The window takes seven round trips to grow to 4 MB, so the first large frame or burst on a long link is
 *   slower than later ones.
 * - If the round trip of a connection grows, the window may fall to its minimum before it adapts. It does not
 *   adapt to a rise beyond 500 ms.
 */
export class SendWindow {
  /** Whether this side takes the smaller share while data flows in both directions. */
  yields = false;
  readonly #limits: WindowLimits;
  readonly #baseRoundTrip: BaseRoundTrip;
  readonly #sent: Sent[] = [];
  /** What was confirmed within the last base round trip and interval. */
  readonly #confirmed: Portion[] = [];
  #sentBytes = 0;
  #heardBytes = 0;
  #heardAtMs = Number.NEGATIVE_INFINITY;
  #bytes: number;

  constructor(limits: WindowLimits) {
    this.#limits = limits;
    this.#baseRoundTrip = new BaseRoundTrip(limits);
    this.#bytes = limits.bytesMin;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** How many more bytes fit into the window; negative if more than that is in flight. */
  get freeBytes(): number {
    return this.#bytes - this.#sentBytes;
  }

  /** Notes that `bytes` have left, which the peer will confirm by `number`. Numbers ascend. */
  onSent(number: number, bytes: number, atMs: number): void {
    const flightBytes = (this.#sentBytes += bytes);
    this.#sent.push({
      number,
      bytes,
      atMs,
      flightBytes,
      heardBytes: this.#heardBytes,
      silentMs: 0,
    });
  }

  /** Notes that a frame of any kind has come from the peer. Call this before `onEcho` for the same frame. */
  onHeard(bytes: number, nowMs: number): void {
    const silentMs = nowMs - this.#heardAtMs;
    this.#heardBytes += bytes;
    this.#heardAtMs = nowMs;
    if (silentMs < this.#limits.intervalMs / 4) return;
    for (const sent of this.#sent) {
      sent.silentMs = Math.max(sent.silentMs, Math.min(silentMs, nowMs - sent.atMs));
    }
  }

  /**
   * Takes a cumulative acknowledgement: everything up to the number `echo` has arrived or is lost. Returns
   * whether that is news.
   */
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
    const { bytesMin, intervalMs, opposedMs = 3 * intervalMs } = this.#limits;
    // A host delays the confirmation of a few bytes until it next sends, which says nothing about the link.
    const wasLoaded = 2 * this.#sentBytes >= bytesMin;
    this.#sentBytes -= bytes;
    assert(
      this.#sent.length > 0 || this.#sentBytes === 0,
      "only what is unconfirmed fills the window",
    );
    const roundTripMs = nowMs - last.atMs;
    const opposingBytes = this.#heardBytes - last.heardBytes;
    const { atMs, flightBytes } = last;
    const trip = { atMs, ms: roundTripMs, flightBytes, opposingBytes };
    this.#baseRoundTrip.onRoundTrip(trip, wasLoaded);
    const measuredBytes = this.#measure(bytes, nowMs);
    const pauseMs = Math.max(0, last.silentMs - this.#baseRoundTrip.ms);
    // A window just above the smallest one counts too, or too short an estimate would keep it there.
    const isSmallest = Math.max(this.#bytes, flightBytes) <= 1.5 * bytesMin;
    if (wasLoaded && 2 * opposingBytes >= bytesMin) {
      const share = opposingBytes / (opposingBytes + flightBytes);
      const baseMs = this.#baseRoundTrip.ms + (this.yields ? 0.75 : 1.5) * intervalMs;
      const targetMs = baseMs + share * opposedMs + 2 * pauseMs;
      // The smallest window cannot shrink to meet the target, so the path is taken to be longer instead.
      if (isSmallest && roundTripMs > targetMs) {
        this.#baseRoundTrip.onLateAtSmallest(
          trip,
          this.#baseRoundTrip.ms + (roundTripMs - targetMs),
        );
      }
      this.#steer(bytes, flightBytes, targetMs / roundTripMs);
      return true;
    }
    const toleranceMs = intervalMs + Math.min(pauseMs, pauseIntervalsMax * intervalMs);
    const isLate = wasLoaded && roundTripMs > this.#baseRoundTrip.ms + toleranceMs;
    // If even the smallest window is late, the path may have become longer. If it is narrow instead, this mistake
    // adds two intervals to its queue, after which the window is no longer the smallest.
    if (isLate && isSmallest) this.#baseRoundTrip.onLateAtSmallest(trip, roundTripMs);
    this.#bytes = Math.max(measuredBytes, isLate ? 0 : this.#bytes);
    return true;
  }

  /** Changes the window for `bytes` that were confirmed, so that a round trip scales it by up to `factor`. */
  #steer(bytes: number, flightBytes: number, factor: number): void {
    const { bytesMin, bytesMax } = this.#limits;
    // A window that was not filled has not been tested, so it grows only to a multiple of what was in flight.
    // The multiple is up to 6, since a frame travels whole only in a window of several times its size.
    const usefulBytes = Math.max(this.#bytes, flightBytes * Math.min(factor, 6));
    const wanted = Math.min(this.#bytes + bytes * Math.min(factor - 1, 1), usefulBytes, bytesMax);
    this.#bytes = Math.max(bytesMin, Math.floor(wanted));
  }

  /** Records that `bytes` were confirmed, and returns the window that the recent confirmations justify. */
  #measure(bytes: number, nowMs: number): number {
    const { bytesMin, bytesMax, intervalMs } = this.#limits;
    const confirmed = this.#confirmed;
    const latest = confirmed.at(-1);
    // Confirmations that are close together share an item, so that the list stays short.
    if (latest !== undefined && nowMs - latest.atMs < intervalMs / 16) latest.bytes += bytes;
    else confirmed.push({ bytes, atMs: nowMs });
    const sinceMs = nowMs - intervalMs - this.#baseRoundTrip.ms;
    while ((confirmed[0]?.atMs ?? nowMs) < sinceMs) confirmed.shift();
    let sum = 0;
    for (const one of confirmed) sum += nowMs - one.atMs < intervalMs ? 2 * one.bytes : one.bytes;
    return Math.min(bytesMax, Math.max(bytesMin, sum));
  }
}
