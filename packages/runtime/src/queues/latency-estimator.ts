import type { Flight, InFlight } from "./in-flight.ts";
import { baseLatencySpread, LatencyModel, sampleRatioMin } from "./latency-model.ts";
import type { LoadState } from "./load.ts";

/** So few bytes are never the cause of a delay: even a link of 2 Mbit/s carries them in 65 ms. */
export const negligibleBytes: number = 16 * 1024;

/**
 * A latency shows a queue if it is this many milliseconds more than twice that of the reference sample. The value
 * is empirical. `command-window.test.ts` fails with 1000, but sets no lower bound.
 */
export const queuedMsMin = 100;

/** What the calls of `apply` take, as the leader's `BatchSize` measures them. */
export interface ApplyLatency {
  /** The time of a call, by its number of commands. */
  readonly model: LatencyModel;
  /** The share of their time that full calls spend on commands, and not on the overhead of a call. */
  readonly workShare: number;
  /** Whether the latest call was a single stall, which says nothing about the next one. */
  readonly wasStall: boolean;
}

/**
 * Estimates the latency of commands from the *flights* that complete, as TCP estimates its round-trip time from
 * acknowledgements. A flight is the commands that were admitted together. A sample is the bytes that were served
 * during one flight, and the time that this took.
 *
 * The estimator decides what each sample says, and gives it to a `LatencyModel`, which fits a straight line
 * through a small *reference sample* and a larger one. The line's intercept is the *base latency*, the latency
 * without any queue. Unlike a packet, a command also waits for syncs and for the state machine, so many samples
 * say nothing about the throughput of the links. A *probe* is a command for which an overloaded window has
 * drained, in order to measure the base latency.
 */
export class LatencyEstimator {
  /** The latency of links and disks, by the bytes in flight. */
  readonly model: LatencyModel = new LatencyModel();
  /** The latency of the flight that ended last; infinite if it had no answer. */
  latestMs = 0;
  /** The shorter latency of the last two round trips, since a single pause says nothing about the next one. */
  latencyMs = 0;
  /** Whether a latency has shown a queue. This is reset only while no command waits for admission. */
  hasSeenQueue = false;
  readonly #inFlight: InFlight;
  readonly #apply: ApplyLatency | undefined;
  /** When a single stall of `apply` last ended. */
  #resumedAt = -Infinity;

  constructor(inFlight: InFlight, apply: ApplyLatency | undefined) {
    this.#inFlight = inFlight;
    this.#apply = apply;
  }

  /** Whether two round trips in a row have shown a queue. */
  get hasStandingQueue(): boolean {
    return this.hasSeenQueue && this.#showsQueue(this.latencyMs);
  }

  /** Nothing is in flight and nothing waits. That shows an empty path, unless the last flight was lost. */
  onIdle(): void {
    if (this.latestMs < Infinity) this.hasSeenQueue = false;
  }

  /** `flight` has had no answer for `ms`, which is so long that a narrow link may be full. */
  onTimeout(flight: Flight, ms: number): void {
    const bytes = this.#inFlight.servedBytes - flight.servedBefore + flight.costBytes;
    this.model.observe(bytes, ms, Infinity);
    this.hasSeenQueue = true;
    this.latestMs = Infinity;
  }

  /**
   * The flights from `oldest` to `newest` have been served at once, while `count` commands were in flight.
   * Returns false if a stall of `apply` has delayed them, so that they give no sample.
   */
  onServed(oldest: Flight, newest: Flight, count: number, now: number, load: LoadState): boolean {
    this.latencyMs = Math.min(now - oldest.enteredAt, oldest.earlierMs);
    // A probe had no queue before it, but the next command has. So a probe's latency does not predict that one.
    if (!oldest.isProbe) this.latestMs = now - oldest.enteredAt;
    if (this.#apply?.wasStall === true) this.#resumedAt = now;
    if (newest.enteredAt < this.#resumedAt) return false;
    const isOverloaded = load === "overloaded";
    this.#addSample(oldest, newest, count, now, isOverloaded);
    if (oldest.isProbe && isOverloaded) this.model.refit();
    if (this.#showsQueue(now - newest.enteredAt)) this.hasSeenQueue = true;
    else if (load === "calm") this.hasSeenQueue = false;
    return true;
  }

  #addSample(
    oldest: Flight,
    newest: Flight,
    count: number,
    now: number,
    isOverloaded: boolean,
  ): void {
    const { model } = this;
    const { servedBytes, costBytes, lone } = this.#inFlight;
    const bytes = servedBytes - newest.servedBefore;
    const ms = Math.max(0, now - newest.begunAt);
    model.boundReference(bytes, ms);
    // Under overload, every sample includes a queue, and only a probe shows the base latency.
    if (!isOverloaded && this.#isAllBaseLatency(bytes, count, ms)) {
      const wasFirst = bytes === newest.costBytes;
      model.observeBaseLatency(bytes, ms, this.#isNewReference(bytes, wasFirst, ms));
    } else if (!isOverloaded && this.#hasPathChanged(bytes, ms)) {
      model.resetReference(bytes, ms, bytes + costBytes);
    } else if (newest.headStartMs <= baseLatencySpread * ms) {
      // Answers come in batches, like compressed ACKs. If the commands before these had been in flight for much
      // longer than `ms`, most of their work was done earlier, and the sample would overstate the throughput.
      model.observe(bytes, ms, bytes + costBytes, newest === lone || oldest.isProbe);
    }
  }

  #showsQueue(latencyMs: number): boolean {
    return latencyMs > 2 * this.model.referenceMs + queuedMsMin;
  }

  /**
   * Whether a round trip of `ms` says nothing about the throughput, since `count` commands of so few `bytes`
   * cannot be its cause. Only a leader knows what its state machine takes for them.
   */
  #isAllBaseLatency(bytes: number, count: number, ms: number): boolean {
    if (this.#apply === undefined || bytes >= negligibleBytes) return false;
    return baseLatencySpread * this.#apply.model.longestMs(count) < ms;
  }

  /**
   * Whether such a round trip is to become the model's reference sample. Unless its commands were the first in
   * flight, it has also waited for earlier syncs, and is used only for want of a better one.
   */
  #isNewReference(bytes: number, wasFirst: boolean, ms: number): boolean {
    const { referenceMs, hasFit, fitAmountMin } = this.model;
    if (fitAmountMin === 0) return true;
    if (bytes + this.#inFlight.costBytes >= negligibleBytes) return false;
    if (!wasFirst) return this.#showsQueue(Math.min(ms, this.latencyMs));
    return !hasFit || this.#showsQueue(ms) || ms < referenceMs / baseLatencySpread;
  }

  /**
   * Whether `bytes` have taken far longer than as many used to. Then the links or disks have changed, and only
   * a larger sample can show whether they have a lower throughput or a longer base latency.
   */
  #hasPathChanged(bytes: number, ms: number): boolean {
    const { model } = this;
    if (!model.hasFit) return false;
    const isSlower = ms > sampleRatioMin * model.longestMs(bytes) && this.#showsQueue(ms);
    return isSlower && bytes < sampleRatioMin * model.largestAmount;
  }
}
