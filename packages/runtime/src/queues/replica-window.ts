import type { Clock } from "../api/ports.ts";
import {
  baseLatencyFactor,
  burstQueueMs,
  CommandWindow,
  initialBytes,
  leaderQueueMs,
  queueMsOf,
} from "./command-window.ts";
import type { Flight } from "./in-flight.ts";
import type { LatencyModel } from "./latency-model.ts";

/**
 * The most commands that a leader admits before it has measured large calls of `apply`. A state machine that
 * takes 9 ms for each command applies them within the default timeout. The limit is lower as soon as a call
 * suggests that so many would take longer than the target delay.
 */
const initialCount = 512;

/**
 * A first burst takes several round trips, each of two syncs or more. If its commands have less time than this
 * many round trips of a single command, most of those that wait would be refused. Such a burst may get a larger
 * initial window.
 */
const burstTripCountMin = 8;

/**
 * Links are fast if they carry `initialBytes` within this many milliseconds. The leader's `BandwidthTest` finds
 * that out by watching its send queues drain. The disks are then assumed to be as fast as the links. The value is
 * empirical.
 */
export const fastLinkMsMax = 125;

/** With so many commands in flight, some call of `apply` gets two, which shows what a command costs. */
const fitCount = 4;

/**
 * Until `apply` has shown that commands are costly, a steady load may exceed `fitCount`, since it looks the same
 * at first as the beginning of an overload. The limit ramps up by so many commands in each round trip of a single
 * command, for two round trips, and so to 68. The value is empirical.
 */
const rampUpCount = 32;

/** The most commands that a leader admits during a burst, if `model` describes its calls of `apply`. */
export function burstCountOf(model: LatencyModel): number {
  const ms = queueMsOf("burst", leaderQueueMs, model.baseLatencyMs);
  const countMin = model.hasFit ? 1 : Math.max(fitCount, model.fitAmountMin);
  return Math.max(countMin, model.amountWithin(ms, initialCount));
}

/**
 * The congestion window of a replica's `Admission`. Its commands are answered in their order, so one answer serves all
 * earlier ones. At a leader, it also limits the number of commands by what the state machine can apply in time, and
 * enlarges the initial window if the links prove fast.
 */
export class ReplicaWindow extends CommandWindow {
  /** At a leader, the overhead of a call of `apply` does not depend on the load either. */
  override get baseLatencyMs(): number {
    const applyMs = this.options.apply?.model.baseLatencyMs ?? 0;
    return Math.max(this.estimator.model.baseLatencyMs, applyMs);
  }

  /** Whether the state machine takes another command in time. Only a leader has this limit. */
  protected override fitsApply(
    queueMs: number,
    spareMs: number,
    baseLatencyMs: number,
    clock: Pick<Clock, "now">,
  ): boolean {
    const { apply } = this.options;
    if (apply === undefined) return true;
    const { model, workShare } = apply;
    const { count } = this;
    // If the measured cost of a command may be mere jitter, only a larger call of `apply` can show that. So a
    // short timeout must not keep the calls small.
    const mayBeJitter = model.hasFit && !model.isSteep && this.load !== "overloaded";
    const workMs = mayBeJitter
      ? Math.max(spareMs, baseLatencyFactor * baseLatencyMs)
      : workShare * spareMs;
    if (count + 1 <= model.amountWithin(Math.min(queueMs, workMs), initialCount)) return true;
    if (!model.hasFit && count < fitCount) return true;
    return !model.isSteep && count < fitCount + this.#rampUp(clock.now());
  }

  /**
   * How many commands may be admitted beyond `fitCount` while they are not known to be costly. If they cost
   * nothing, none stays in flight for longer than two round trips of a single command. So once one does, or once
   * commands wait for admission, the allowance is 0.
   */
  #rampUp(now: number): number {
    const tripCount = this.oldestMs(now) / this.estimator.model.referenceMs;
    const count = this.load === "calm" && tripCount <= 2 ? rampUpCount * tripCount : 0;
    // A burst takes a moment to arrive too. One more of its commands would cost a whole call of `apply`.
    return count < 1 ? 0 : count;
  }

  /**
   * Whether the initial window is full, and a command with `leftMs` would time out before further round trips
   * have measured the capacity. The leader's `Admission` then runs a `BandwidthTest`, the only direct measurement
   * of the links that the window uses, and calls `onFastLinks` if they pass.
   */
  needsLargerInitialWindow(leftMs: number): boolean {
    const isShortOfTime = leftMs < burstTripCountMin * this.estimator.model.referenceMs;
    return this.isCapacityUnknown() && !this.isWithinInitialWindow && isShortOfTime;
  }

  /** Enlarges the initial window to what fast links carry in `leftMs`, or in a second if that is less. */
  onFastLinks(leftMs: number): void {
    this.largerInitialBytes = (initialBytes * Math.min(leftMs, burstQueueMs)) / fastLinkMsMax;
  }

  /** The bytes that the model expects to stay within the target delay, whatever the phase and the deadlines. */
  get costBytesMax(): number {
    return this.estimator.model.amountWithin(this.queueMs());
  }

  /** The commands up to `position` are served, as by a cumulative acknowledgement. Returns their cost in bytes. */
  serveUpTo(position: number, now: number): number {
    const { first: oldest, servedBytes, count } = this;
    if (oldest === undefined || oldest.position > position) return 0;
    let newest = oldest;
    while (this.first !== undefined && this.first.position <= position) {
      newest = this.first;
      this.complete(newest, now);
    }
    this.measure(oldest, newest, count, now);
    return this.servedBytes - servedBytes;
  }

  /** The flight that ends at `position`, if any. This takes a step for each flight before it. */
  flightAt(position: number): Flight | undefined {
    let flight = this.first;
    while (flight !== undefined && flight.position < position) flight = flight.next;
    return flight?.position === position ? flight : undefined;
  }
}
