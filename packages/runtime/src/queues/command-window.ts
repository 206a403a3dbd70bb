import { none } from "@quorate/core";
import type { Clock } from "../api/ports.ts";
import { type Flight, InFlight, type SharedPath } from "./in-flight.ts";
import { type ApplyLatency, LatencyEstimator, negligibleBytes } from "./latency-estimator.ts";
import { baseLatencySpread, type LatencyModel } from "./latency-model.ts";
import type { LoadState } from "./load.ts";

/**
 * The initial window in bytes. A light load does not show the capacity, so this much may be in flight until a
 * queue is seen. A link of 2 Mbit/s carries those bytes within the default timeout.
 */
const initialBytes = 1024 * 1024;

/**
 * The target delay of an overloaded leader: for how many milliseconds commands in flight may queue.
 * `baseLatencyFactor` adds to it. The value is empirical. `call-queue.test.ts` fails with four times this value.
 */
export const leaderQueueMs = 400;
/** The same for a follower or a `CallQueue`. It is longer, so that the leader never runs out of commands. */
export const callerQueueMs: number = 2 * leaderQueueMs;

/** The target delay during a burst. Reads and renewals of leases behind that queue still finish in time. */
const burstQueueMs = 1000;

/** The target delay also includes this many base latencies, so that most of a round trip goes to work. */
const baseLatencyFactor = 3;

/**
 * The share of its remaining time, beyond the base latency, that a command may be expected to queue. The value is
 * empirical. `test/admission-window.test.ts` fails with four times this value.
 */
const queuedShare = 0.8;

/**
 * Under overload, all commands are admitted with little time left, and a wrong estimate would fail all of them.
 * So the share is smaller. In the phase `congested`, the bytes in flight must also be served within this share of
 * a command's time, at a throughput that has really been reached.
 */
const overloadedShare = 2 / 3;

/**
 * The interval between probes is this many milliseconds plus this many times the base latency. Draining the
 * window for a probe costs two base latencies, and links need a moment to regain their throughput.
 */
const probeMs = 10_000;
const probeFactor = 40;

/** The group has stalled if no command ends for two round trips and this default election timeout. */
export const stallMs = 1000;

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

/** The target delay under `load`. `overloadedMs` is the part of it that a window has chosen for overload. */
function queueMsOf(load: LoadState, overloadedMs: number, baseLatencyMs: number): number {
  const queueMs = overloadedMs + baseLatencyFactor * baseLatencyMs;
  return load === "overloaded" ? queueMs : Math.max(queueMs, burstQueueMs);
}

/** The most commands that a leader admits during a burst, if `model` describes its calls of `apply`. */
export function burstCountOf(model: LatencyModel): number {
  const ms = queueMsOf("burst", leaderQueueMs, model.baseLatencyMs);
  const countMin = model.hasFit ? 1 : Math.max(fitCount, model.fitAmountMin);
  return Math.max(countMin, model.amountWithin(ms, initialCount));
}

/**
 * How the window limits the bytes in flight. Each phase trusts less than the one before it. The phase is derived
 * for each decision, and returns to `initial` once no command waits and the queue is gone.
 *
 * - `initial`: no queue has been seen. The initial window applies, or the model if that allows more.
 * - `steady`: a queue has been seen. The model says how many bytes stay within the target delay.
 * - `congested`: two round trips in a row have shown a queue, or the group is overloaded. The bytes must also be
 *   served in time at a throughput that has really been reached.
 */
type Phase = "initial" | "steady" | "congested";

/** What may be in flight. */
export interface WindowLimits {
  /** While fewer bytes than this are in flight, a command of any size may follow. */
  readonly openBytes: number;
  /** Beyond that, a command must fit into this many bytes together with the others. */
  readonly bytesMax: number;
  readonly countMax: number;
}

const oneCommand: WindowLimits = { openBytes: Infinity, bytesMax: Infinity, countMax: 1 };

/** How one window differs from another. */
export interface CommandWindowOptions {
  /** The target delay under overload, in milliseconds. */
  readonly queueMs: number;
  /** Present only at a leader, since only the leader's state machine delays the answer to a command. */
  readonly apply?: ApplyLatency | undefined;
  readonly path?: SharedPath | undefined;
}

/**
 * The congestion window for commands: it limits how many may be *in flight*, which is from their admission until
 * their answer. That time is a command's latency, or round trip. The commands that it does not admit wait in a
 * `CommandQueue`, which is the backpressure on their callers. That queue also reports the *load*: `calm` if no
 * command waits, `burst` if some do, and `overloaded` if that has lasted for a while. Raft's safety does not
 * depend on the window: a wrong estimate only delays commands, or lets them time out.
 *
 * This is delay-based congestion control, as in TCP Vegas and LEDBAT. A `LatencyEstimator` separates the base
 * latency from the time spent in queues, and the window keeps that time below a *target delay*. Like BBR's
 * ProbeRTT, an overloaded window now and then drains, and admits one command, the *probe*, to measure the base
 * latency again. It differs from TCP in three ways:
 *
 * - The window retransmits nothing, and a command that times out has an unknown outcome. So each command is
 *   admitted only if it is also expected to finish before its own deadline.
 * - There are two limits. That in bytes protects links and disks, and counts a command's *cost in bytes*, which
 *   is its length plus a constant overhead. That in commands protects a leader's state machine.
 * - There is no slow start from a few packets, since a round trip may include syncs of hundreds of milliseconds.
 *   The initial window is large, and the model trusts up to 64 times the largest amount that it has measured.
 *   If a first burst has too little time even so, the initial window grows to up to 8 MiB,
 *   provided that the leader's send queues have drained the first mebibyte within 125 ms.
 *
 * Each limit comes from a `LatencyModel`, a straight line `latency = base latency + amount * slope`. A model *has
 * a fit* once samples of two different amounts have separated the base latency from the slope. Until then, its
 * slope is only a cautious guess. A fit is *steep* if its larger sample took more than twice the base latency,
 * which jitter cannot explain, so that the amount certainly has a cost.
 *
 * - The model for bytes is the estimator's. It learns only from the round trips of this window's commands, and so
 *   sees links and disks as one path. The limit begins at 1 MiB.
 * - The model for commands is that of the leader's `BatchSize`, which times the calls of `apply`. The limit is
 *   512 before the first call. After a call with one command, it is as many as would stay within the target delay
 *   if each took that long, between 4 and 512. Under a calm load, it also ramps up from 4 to 68.
 *
 * `docs/internals/overload.md` has a worked example.
 */
export class CommandWindow extends InFlight {
  readonly #options: CommandWindowOptions;
  readonly #estimator: LatencyEstimator;
  #load: LoadState = "calm";
  /** The initial window of this burst if the links have proved fast; otherwise 0. */
  #largerInitialBytes = 0;
  #probeAt = Infinity;
  /** Whether a probe is due or in flight. Nothing else is admitted meanwhile. */
  #isProbing = false;

  constructor(options: CommandWindowOptions) {
    super(options.path);
    this.#options = options;
    this.#estimator = new LatencyEstimator(this, options.apply);
  }

  // The decision.

  /** Whether a command of `costBytes` may be admitted, whose caller waits for another `leftMs`. */
  admits(costBytes: number, leftMs: number, clock: Pick<Clock, "now">): boolean {
    return this.count === 0 || this.fits(costBytes, this.limitsFor(leftMs, clock));
  }

  /** Whether `limits` allow another command, of `costBytes`. */
  fits(costBytes: number, { openBytes, bytesMax, countMax }: WindowLimits): boolean {
    const fitsBytes = this.costBytes < openBytes || this.costBytes + costBytes <= bytesMax;
    return fitsBytes && this.count + 1 <= countMax;
  }

  /**
   * The limits for commands whose callers wait for another `leftMs`. They stay valid while such commands enter,
   * until time passes or any command leaves.
   */
  limitsFor(leftMs: number, clock: Pick<Clock, "now">): WindowLimits {
    const { count, baseLatencyMs } = this;
    if (count === 0 || this.#isProbing) return oneCommand;
    const spareMs = this.#spareMs(leftMs, baseLatencyMs);
    // A second command keeps the group busy while the first is answered, so only its deadline counts.
    const queueMs = count === 1 ? Infinity : this.#queueMs(baseLatencyMs);
    const countMax = this.#applyCountMax(queueMs, spareMs, baseLatencyMs, clock);
    return {
      openBytes: this.#openBytes(leftMs, clock),
      bytesMax: this.#bytesMax(Math.min(queueMs, spareMs), leftMs),
      countMax: count === 1 ? Math.min(2, countMax) : countMax,
    };
  }

  /**
   * For how long a command with `leftMs` may queue. Holding it back costs up to a round trip, so unless the
   * group is overloaded, it may always join a queue that is short beside the base latency.
   */
  #spareMs(leftMs: number, baseLatencyMs: number): number {
    if (this.#load === "overloaded") return overloadedShare * (leftMs - baseLatencyMs);
    return Math.max(queuedShare * (leftMs - baseLatencyMs), (1 - queuedShare) * baseLatencyMs);
  }

  #queueMs(baseLatencyMs: number = this.baseLatencyMs): number {
    return queueMsOf(this.#load, this.#options.queueMs, baseLatencyMs);
  }

  // The limit in bytes.

  #phase(): Phase {
    if (this.#load === "overloaded" || this.#estimator.hasStandingQueue) return "congested";
    return this.#estimator.hasSeenQueue ? "steady" : "initial";
  }

  /** The bytes that links and disks take within `queueMs`. */
  #bytesMax(queueMs: number, leftMs: number): number {
    const { model } = this.#estimator;
    const modelBytes = model.amountWithin(queueMs);
    const sampleBytes = this.#bytesForFit(leftMs);
    if (this.#phase() !== "congested") return Math.max(modelBytes, sampleBytes);
    if (this.#givesFitAsPair(leftMs)) return Infinity;
    const reachedBytes = model.peakThroughput * overloadedShare * leftMs;
    return Math.max(Math.min(modelBytes, reachedBytes), sampleBytes);
  }

  /** See `WindowLimits`. */
  #openBytes(leftMs: number, clock: Pick<Clock, "now">): number {
    const isInitial = this.#phase() === "initial" && this.#trustsInitial(leftMs, clock);
    return Math.max(
      negligibleBytes,
      isInitial ? this.#initialShareBytes() : 0,
      this.#isCapacityUnknown() ? this.#largerInitialBytes : 0,
    );
  }

  /**
   * The initial window is a guess. It stops applying once the bytes are known to have a cost, and commands
   * already queue for half as long as one with `leftMs` may.
   */
  #trustsInitial(leftMs: number, clock: Pick<Clock, "now">): boolean {
    const { model, latencyMs } = this.#estimator;
    if (!model.isSteep) return true;
    const longestBaseMs = baseLatencySpread * this.baseLatencyMs;
    const queuedMs = Math.max(latencyMs, this.oldestMs(clock.now())) - longestBaseMs;
    return queuedMs <= Math.max(0, leftMs - longestBaseMs) / 2;
  }

  /**
   * Samples of one size cannot show how much of their latency is the base latency. So until the model has a
   * fit, twice that size may be in flight, unless the group is overloaded.
   */
  #bytesForFit(leftMs: number): number {
    const { model, latestMs } = this.#estimator;
    if (model.hasFit || this.#load === "overloaded" || model.referenceMs === 0) return 0;
    return leftMs > 4 * latestMs ? 2 * model.largestAmount : 0;
  }

  /** One command at a time would never give the model a fit, so even a congested window admits a second one. */
  #givesFitAsPair(leftMs: number): boolean {
    const { model, latestMs } = this.#estimator;
    return this.count === 1 && !model.hasFit && leftMs > 2 * latestMs;
  }

  /** Whether no round trip has shown a queue yet, and none has carried a whole initial window. */
  #isCapacityUnknown(): boolean {
    const { hasSeenQueue, model } = this.#estimator;
    return !hasSeenQueue && model.largestAmount < initialBytes;
  }

  /** Whether the bytes in flight are below this window's share of the initial window. */
  get isWithinInitialWindow(): boolean {
    return this.costBytes < this.#initialShareBytes();
  }

  #initialShareBytes(): number {
    return initialBytes / (this.#options.path?.userCount ?? 1);
  }

  /**
   * Whether the initial window is full, and a command with `leftMs` would time out before further round trips
   * have measured the capacity. The leader's `Admission` then runs a `BandwidthTest`, the only direct measurement
   * of the links that the window uses, and calls `onFastLinks` if they pass.
   */
  needsLargerInitialWindow(leftMs: number): boolean {
    const isShortOfTime = leftMs < burstTripCountMin * this.#estimator.model.referenceMs;
    return this.#isCapacityUnknown() && !this.isWithinInitialWindow && isShortOfTime;
  }

  /** Enlarges the initial window to what fast links carry in `leftMs`, or in a second if that is less. */
  onFastLinks(leftMs: number): void {
    this.#largerInitialBytes = (initialBytes * Math.min(leftMs, burstQueueMs)) / fastLinkMsMax;
  }

  /** The bytes that the model expects to stay within the target delay, whatever the phase and the deadlines. */
  get costBytesMax(): number {
    return this.#estimator.model.amountWithin(this.#queueMs());
  }

  // The limit in commands.

  /** How many commands the state machine takes in time. Only a leader has this limit. */
  #applyCountMax(
    queueMs: number,
    spareMs: number,
    baseLatencyMs: number,
    clock: Pick<Clock, "now">,
  ): number {
    const { apply } = this.#options;
    if (apply === undefined) return Infinity;
    const { model, workShare } = apply;
    // If the measured cost of a command may be mere jitter, only a larger call of `apply` can show that. So a
    // short timeout must not keep the calls small.
    const mayBeJitter = model.hasFit && !model.isSteep && this.#load !== "overloaded";
    const workMs = mayBeJitter
      ? Math.max(spareMs, baseLatencyFactor * baseLatencyMs)
      : workShare * spareMs;
    return Math.max(
      model.amountWithin(Math.min(queueMs, workMs), initialCount),
      model.hasFit ? 0 : fitCount,
      model.isSteep ? 0 : Math.ceil(fitCount + this.#rampUp(clock.now())),
    );
  }

  /**
   * How many commands may be admitted beyond `fitCount` while they are not known to be costly. If they cost
   * nothing, none stays in flight for longer than two round trips of a single command. So once one does, or once
   * commands wait for admission, the allowance is 0.
   */
  #rampUp(now: number): number {
    const tripCount = this.oldestMs(now) / this.#estimator.model.referenceMs;
    const count = this.#load === "calm" && tripCount <= 2 ? rampUpCount * tripCount : 0;
    // A burst takes a moment to arrive too. One more of its commands would cost a whole call of `apply`.
    return count < 1 ? 0 : count;
  }

  // What is in flight, and how long it takes.

  /** The part of the latency that does not depend on the load. At a leader, that includes the overhead of `apply`. */
  get baseLatencyMs(): number {
    const applyMs = this.#options.apply?.model.baseLatencyMs ?? 0;
    return Math.max(this.#estimator.model.baseLatencyMs, applyMs);
  }

  /** See `LatencyEstimator.latencyMs`. */
  get latencyMs(): number {
    return this.#estimator.latencyMs;
  }

  /** Whether two round trips in a row have shown a queue. */
  get hasStandingQueue(): boolean {
    return this.#estimator.hasStandingQueue;
  }

  /**
   * The latency of the next command to be admitted, if it has `costBytes`. That is the latest measured latency,
   * unless the window has shrunk since, or the command is larger than the measured ones.
   */
  predictedLatencyMs(costBytes: number): number {
    const { model, latencyMs } = this.#estimator;
    const queueMs = this.#isProbing ? model.slopeMs * this.costBytes : this.#queueMs();
    const ownMs = model.slopeMs * costBytes;
    const fullMs = model.longestMs(0) + Math.max(queueMs, 2 * ownMs);
    return Math.max(Math.min(latencyMs, fullMs), model.knownMs(costBytes));
  }

  /** The least time in which a command of `costBytes` can be done, according to the last round trips. */
  leastLatencyMs(costBytes: number): number {
    const { model, latencyMs } = this.#estimator;
    return Math.max(Math.min(latencyMs, model.referenceMs), model.knownMs(costBytes));
  }

  /** Whether no command has ended for far too long since the first flight was admitted, or since the last. */
  isStalled(now: number, since: "first" | "last"): boolean {
    const enteredAt = (since === "first" ? this.first : this.last)?.enteredAt ?? now;
    return now - Math.max(this.doneAt, enteredAt) > stallMs + 2 * this.#estimator.latencyMs;
  }

  // The events. A `Flight` is one command, or several that were admitted together and are timed as one.

  /** Records an admitted command. Its `position`, a log index or request id, is later than all before it. */
  enter(costBytes: number, now: number, position: number = none): Flight {
    const isEmpty = this.count === 0;
    if (isEmpty && this.#load === "calm") this.#estimator.onIdle();
    const flight = this.open(now, this.#estimator.latestMs, isEmpty && this.#isProbing);
    this.join(flight, costBytes, position);
    return flight;
  }

  /** `flight` is served, perhaps before earlier ones. */
  serve(flight: Flight, now: number): void {
    const { count } = this;
    this.complete(flight, now);
    this.#measure(flight, flight, count, now);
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
    this.#measure(oldest, newest, count, now);
    return this.servedBytes - servedBytes;
  }

  /** The flight that ends at `position`, if any. This takes a step for each flight before it. */
  flightAt(position: number): Flight | undefined {
    let flight = this.first;
    while (flight !== undefined && flight.position < position) flight = flight.next;
    return flight?.position === position ? flight : undefined;
  }

  /** `flight` has had no answer in time. That says something only if it has waited beyond the target delay. */
  lose(flight: Flight, now: number): void {
    const ms = now - flight.enteredAt;
    this.drop(flight, now);
    if (ms > this.#queueMs()) this.#estimator.onTimeout(flight, ms);
  }

  #measure(oldest: Flight, newest: Flight, count: number, now: number): void {
    const isSample = this.#estimator.onServed(oldest, newest, count, now, this.#load);
    if (isSample && oldest.isProbe && this.#load === "overloaded") this.#planProbe(now);
  }

  /**
   * Takes the state of the queue in front of the window, and schedules the probes. A full window cannot tell a
   * longer base latency from a lower throughput, so an overload needs them. The first comes `probeMs` earlier
   * than the others. A probe is put off if the window has not drained after three round trips.
   */
  setState(load: LoadState, now: number): void {
    const drainingMs = Math.max(now - this.#probeAt, this.oldestMs(now));
    const isOverdue = drainingMs > 3 * Math.max(this.#estimator.latencyMs, this.#options.queueMs);
    if (load !== "overloaded") this.#probeAt = Infinity;
    else if (this.#load !== load) this.#planProbe(now - probeMs);
    else if (now >= this.#probeAt && isOverdue) this.#planProbe(now);
    if (load !== "burst") this.#largerInitialBytes = 0;
    this.#load = load;
    this.#isProbing = now >= this.#probeAt;
  }

  #planProbe(now: number): void {
    this.#probeAt = now + probeMs + probeFactor * this.baseLatencyMs;
    this.#isProbing = false;
  }
}
