import { assert, none } from "@quorate/core";
import type { Clock } from "../api/ports.ts";
import { sampleRatioMin, LatencyModel, baseLatencySpread } from "./latency-model.ts";

/**
 * - `calm`: no command waits for room in the window.
 * - `burst`: more commands have arrived than may be in flight, so some wait.
 * - `overloaded`: commands have waited for a while without a break, although the group serves others.
 */
export type LoadState = "calm" | "burst" | "overloaded";

/**
 * A light load does not show the capacity, so this much may be in flight until a queue is seen. A link of
 * 2 Mbit/s carries that weight within the default timeout. A state machine that takes 9 ms for each command
 * applies that many in the same time.
 */
const assumedWeight = 1024 * 1024;
const assumedCount = 512;

/**
 * A first burst takes several round trips, each of two syncs or more. If its commands have less time than this
 * many lone ones take, most of those that wait would be refused. So if the links carry `assumedWeight` within
 * `fastLinkMsMax`, the disks are assumed to be as fast as that.
 */
const hurriedTripCount = 8;
/** The time in which fast links carry `assumedWeight`, in milliseconds. */
export const fastLinkMsMax = 125;

/** So little weight is never the cause of a delay: even that link carries it in 65 ms. */
const smallWeight = 16 * 1024;

/** With so many commands in flight, some call of `apply` gets two, which shows what a command costs. */
const contrastCount = 4;

/** Until that cost is known, so many more commands may enter in the time that a lone command takes. */
const trickleCountMax = 32;

/** A delay shows a queue if it is this many milliseconds more than twice that of a lone command. */
export const queuedMsMin = 100;

/** For how many milliseconds commands in flight may queue at an overloaded leader. */
export const leaderQueueMs = 400;
/** The same in front of a leader. It is longer, so that the leader never runs out of commands. */
export const callerQueueMs: number = 2 * leaderQueueMs;

/** For how many milliseconds a burst may queue. Reads and renewals behind it still finish in time. */
const burstQueueMs = 1000;

/** A queue may also be this many times the fixed delay, so that most of a round trip goes to work. */
const baseLatencyFactor = 3;

/** The share of its time beyond the fixed delay that a command may be expected to spend in a queue. */
const queuedShare = 0.8;

/**
 * Under overload all commands enter with little time left, and a wrong guess would fail all of them. So the
 * share is smaller. Once a queue has stood for two round trips, the weight in flight must also fit into that
 * share at a rate that has been reached.
 */
const overloadedShare = 2 / 3;

/**
 * Under overload, a lone command measures the fixed delay after this many milliseconds and this many fixed
 * delays. Emptying the window for it costs two of them, and links need a moment to regain their rate.
 */
const probeMs = 10_000;
const probeFactor = 40;

/** The group has stalled if no command ends for two round trips and this default election timeout. */
export const stallMs = 1000;

/** For how long commands in flight may queue in `state`. `standingMs` is the limit under overload. */
function queueMsOf(state: LoadState, standingMs: number, baseLatencyMs: number): number {
  const queueMs = standingMs + baseLatencyFactor * baseLatencyMs;
  return state === "overloaded" ? queueMs : Math.max(queueMs, burstQueueMs);
}

/** The most commands that a leader lets in during a burst, if `model` is that of its calls of `apply`. */
export function burstCountOf(model: LatencyModel): number {
  const ms = queueMsOf("burst", leaderQueueMs, model.baseLatencyMs);
  const countMin = model.hasFit ? 1 : Math.max(contrastCount, model.fitAmountMin);
  return Math.max(countMin, model.amountWithin(ms, assumedCount));
}

/** Commands that entered together. */
export interface Flight {
  readonly window: CommandWindow;
  /** The position of the last of them, if commands end in their order. */
  position: number;
  costBytes: number;
  count: number;
  readonly enteredAt: number;
  /** Since when the group has been working on the commands before them, which may be nearly done. */
  readonly begunAt: number;
  /** For how long the oldest of those had been in flight by then. */
  readonly headStartMs: number;
  /** The weight that had been served, and the latest delay, when they entered. */
  readonly servedBefore: number;
  readonly earlierMs: number;
  /** Whether the window had been emptied for them. */
  readonly isProbe: boolean;
  previous: Flight | undefined;
  next: Flight | undefined;
}

/** Counts the windows that have commands in flight on the same links. They share the assumed weight. */
export interface SharedPath {
  userCount: number;
}

/** What the calls of `apply` take. */
export interface ApplyLatency {
  /** The time of a call, by its number of commands. */
  readonly model: LatencyModel;
  /** The share of their time that full calls spend on commands, and not on the cost of a call. */
  readonly workShare: number;
  /** Whether the latest call was a single stall, which says nothing about the next one. */
  readonly wasStall: boolean;
}

/** How one window differs from another. */
export interface CommandWindowOptions {
  /** For how many milliseconds commands in flight may queue under overload. */
  readonly queueMs: number;
  /** Present only at a leader, since only the leader's state machine delays the answer to a command. */
  readonly apply?: ApplyLatency | undefined;
  readonly path?: SharedPath | undefined;
}

/**
 * The commands in flight, and how many there may be. Their *weight* is their length plus an overhead. The
 * window measures how long the weight takes, and lets in what is expected to queue only briefly. A command's
 * *round trip* lasts from its entry to its answer. A *probe* is a command for which the window was emptied,
 * so that its round trip shows the delay without any queue.
 */
export class CommandWindow {
  readonly #options: CommandWindowOptions;
  readonly #model = new LatencyModel();
  #costBytes = 0;
  #count = 0;
  #served = 0;
  /** The flights in their order. */
  #first: Flight | undefined;
  #last: Flight | undefined;
  /** The flight of a command that has had the window to itself. */
  #lone: Flight | undefined;
  /** The delay of the command that ended last; infinite if it had no answer. */
  #latestMs = 0;
  #latencyMs = 0;
  #doneAt = -Infinity;
  /** When a single stall of `apply` last ended. */
  #resumedAt = -Infinity;
  /** Whether a delay has shown a queue. This is reset only while no command waits for room. */
  #hasQueued = false;
  /** What may be in flight during a first burst, since the links have proved fast; otherwise 0. */
  #hurriedWeight = 0;
  #state: LoadState = "calm";
  #probeAt = Infinity;
  #isProbing = false;

  constructor(options: CommandWindowOptions) {
    this.#options = options;
  }

  get count(): number {
    return this.#count;
  }

  get costBytes(): number {
    return this.#costBytes;
  }

  /** The part of the delay that does not depend on the load. */
  get baseLatencyMs(): number {
    return Math.max(this.#model.baseLatencyMs, this.#options.apply?.model.baseLatencyMs ?? 0);
  }

  /** The shorter delay of the last two round trips, since a single pause says nothing about the next one. */
  get latencyMs(): number {
    return this.#latencyMs;
  }

  /** The weight that may be in flight for a command that has enough time. */
  get costBytesMax(): number {
    return this.#model.amountWithin(this.#queueMs());
  }

  /**
   * The delay of the next command to enter, if it has `costBytes`. That is the latest measured delay, unless
   * the limit has fallen since, or the command is larger than theirs.
   */
  predictedLatencyMs(costBytes: number): number {
    const model = this.#model;
    const queueMs = this.#isProbing ? model.slopeMs * this.#costBytes : this.#queueMs();
    const ownMs = model.slopeMs * costBytes;
    const fullMs = model.longestMs(0) + Math.max(queueMs, 2 * ownMs);
    return Math.max(Math.min(this.#latencyMs, fullMs), model.knownMs(costBytes));
  }

  /** The least time in which a command of `costBytes` can be done, according to the last round trips. */
  leastLatencyMs(costBytes: number): number {
    return Math.max(
      Math.min(this.#latencyMs, this.#model.referenceMs),
      this.#model.knownMs(costBytes),
    );
  }

  /** For how long the oldest command has been in flight. */
  oldestMs(now: number): number {
    return now - (this.#first?.enteredAt ?? now);
  }

  /** Whether no command has ended for far too long since the first flight entered, or since the last. */
  isStalled(now: number, since: "first" | "last"): boolean {
    const { enteredAt = now } = (since === "first" ? this.#first : this.#last) ?? {};
    return now - Math.max(this.#doneAt, enteredAt) > stallMs + 2 * this.#latencyMs;
  }

  /** Whether two round trips in a row have shown a queue. */
  get hasStandingQueue(): boolean {
    return this.#hasQueued && this.#showsQueue(this.#latencyMs);
  }

  /** Whether the weight in flight is below this window's share of `assumedWeight`. */
  get isLight(): boolean {
    return this.#costBytes * (this.#options.path?.userCount ?? 1) < assumedWeight;
  }

  /** Whether the assumed weight keeps out a command whose `leftMs` are too few to wait for a measurement. */
  needsLargerInitialWindow(leftMs: number): boolean {
    return this.#isUntried && !this.isLight && leftMs < hurriedTripCount * this.#model.referenceMs;
  }

  /** The links have carried that weight in time. Lets in what they carry in `leftMs`, or in a second. */
  onFastLinks(leftMs: number): void {
    this.#hurriedWeight = (assumedWeight * Math.min(leftMs, burstQueueMs)) / fastLinkMsMax;
  }

  /** Whether a command of `costBytes` may enter, whose caller waits for another `leftMs`. */
  admits(costBytes: number, leftMs: number, clock: Pick<Clock, "now">): boolean {
    const count = this.#count;
    if (count === 0 || this.#isProbing) return count === 0;
    const { baseLatencyMs } = this;
    const spareMs = this.#spareMs(leftMs, baseLatencyMs);
    // A second command keeps the group busy while the first is answered, so it only needs the time.
    const queueMs = count === 1 ? Infinity : this.#queueMs(baseLatencyMs);
    if (!this.#fitsWeight(costBytes, Math.min(queueMs, spareMs), leftMs, clock)) return false;
    const { apply } = this.#options;
    if (apply === undefined) return true;
    const workMs = this.#workMs(apply, spareMs, baseLatencyMs);
    return this.#fitsApply(apply.model, Math.min(queueMs, workMs), clock);
  }

  /** Adds a command of `costBytes`, at a later `position` than all before it. */
  enter(costBytes: number, now: number, position: number = none): Flight {
    const isIdle = this.#count === 0 && this.#state === "calm";
    if (isIdle && this.#latestMs < Infinity) this.#hasQueued = false;
    const oldestAt = this.#first?.enteredAt ?? now;
    const begunAt = Math.max(this.#doneAt, oldestAt);
    const flight: Flight = {
      window: this,
      position,
      costBytes: 0,
      count: 0,
      enteredAt: now,
      begunAt,
      headStartMs: begunAt - oldestAt,
      servedBefore: this.#served,
      earlierMs: this.#latestMs,
      isProbe: this.#count === 0 && this.#isProbing,
      previous: this.#last,
      next: undefined,
    };
    if (this.#last === undefined) this.#first = flight;
    else this.#last.next = flight;
    this.#last = flight;
    this.join(flight, costBytes, position);
    return flight;
  }

  /** Like `enter`, for a command that enters at the same time as the latest `flight`. */
  join(flight: Flight, costBytes: number, position: number): void {
    assert(flight === this.#last, "a command joins only the latest flight");
    this.#lone = this.#count === 0 ? flight : undefined;
    flight.position = position;
    flight.costBytes += costBytes;
    flight.count++;
    this.#change(costBytes, 1);
  }

  /** The commands up to `position` are served. Returns their weight. */
  serveUpTo(position: number, now: number): number {
    const oldest = this.#first;
    if (oldest === undefined || oldest.position > position) return 0;
    const before = this.#served;
    const count = this.#count;
    let newest = oldest;
    while (this.#first !== undefined && this.#first.position <= position) {
      newest = this.#first;
      this.#served += newest.costBytes;
      this.drop(newest, now);
    }
    this.#measure(oldest, newest, count, now);
    return this.#served - before;
  }

  /** `flight` is served, perhaps before earlier ones. */
  serve(flight: Flight, now: number): void {
    const count = this.#count;
    this.#served += flight.costBytes;
    this.drop(flight, now);
    this.#measure(flight, flight, count, now);
  }

  /** The flight that ends at `position`, if any. This takes a step for each flight before it. */
  flightAt(position: number): Flight | undefined {
    let flight = this.#first;
    while (flight !== undefined && flight.position < position) flight = flight.next;
    return flight?.position === position ? flight : undefined;
  }

  /** `flight` has had no answer in time. If it has waited for long, a narrow link may be full. */
  lose(flight: Flight, now: number): void {
    const ms = now - flight.enteredAt;
    this.drop(flight, now);
    if (ms <= this.#queueMs()) return;
    this.#model.observe(this.#served - flight.servedBefore + flight.costBytes, ms, Infinity);
    this.#hasQueued = true;
    this.#latestMs = Infinity;
  }

  /** Removes `flight` without measuring it. A refusal does no work, and so says nothing about the rate. */
  drop(flight: Flight, now: number): void {
    if (flight.count === 0 || flight.window !== this) return;
    this.#change(-flight.costBytes, -flight.count);
    this.#doneAt = now;
    flight.count = 0;
    const { previous, next } = flight;
    if (previous === undefined) this.#first = next;
    else previous.next = next;
    if (next === undefined) this.#last = previous;
    else next.previous = previous;
    flight.previous = flight.next = undefined;
    assert((this.#first === undefined) === (this.#count === 0), "each command is in a flight");
  }

  /**
   * Sets the limits for a burst or for an overload. A full window cannot tell a longer path from a lower
   * rate, so under overload it is emptied now and then for a probe. The probe is put off if the window is not
   * empty after three round trips.
   */
  setState(state: LoadState, now: number): void {
    const drainingMs = Math.max(now - this.#probeAt, this.oldestMs(now));
    const isOver = drainingMs > 3 * Math.max(this.#latencyMs, this.#options.queueMs);
    if (state !== "overloaded") this.#probeAt = Infinity;
    else if (this.#state !== state) this.#planProbe(now - probeMs);
    else if (now >= this.#probeAt && isOver) this.#planProbe(now);
    if (state !== "burst") this.#hurriedWeight = 0;
    this.#state = state;
    this.#isProbing = now >= this.#probeAt;
  }

  /**
   * For how long a command with `leftMs` may queue. Holding it back costs up to a round trip, so unless the
   * group is overloaded, it may always join a queue that is short beside the fixed delay.
   */
  #spareMs(leftMs: number, baseLatencyMs: number): number {
    if (this.#state === "overloaded") return overloadedShare * (leftMs - baseLatencyMs);
    return Math.max(queuedShare * (leftMs - baseLatencyMs), (1 - queuedShare) * baseLatencyMs);
  }

  /**
   * For how long `apply` may be expected to work on the commands before one with `spareMs`. If their cost may
   * be mere jitter, only a larger call can show that, so a short timeout must not keep the calls small.
   */
  #workMs({ model, workShare }: ApplyLatency, spareMs: number, baseLatencyMs: number): number {
    const isInDoubt = model.hasFit && !model.isSteep && this.#state !== "overloaded";
    return isInDoubt ? Math.max(spareMs, baseLatencyFactor * baseLatencyMs) : workShare * spareMs;
  }

  /** Whether links and disks take another `costBytes` within `queueMs`. */
  #fitsWeight(
    costBytes: number,
    queueMs: number,
    leftMs: number,
    clock: Pick<Clock, "now">,
  ): boolean {
    const model = this.#model;
    if (this.#costBytes < smallWeight) return true;
    const fits = this.#costBytes + costBytes <= model.amountWithin(queueMs);
    const isOverloaded = this.#state === "overloaded";
    const isAssumed = !isOverloaded && !this.#hasQueued && this.isLight;
    if (isAssumed && (fits || !this.#isOverdue(leftMs, clock))) return true;
    if (this.#costBytes < this.#hurriedWeight && this.#isUntried) return true;
    if (this.#needsContrast(costBytes, leftMs)) return true;
    if (!isOverloaded && !this.hasStandingQueue) return fits;
    // One command at a time cannot show how much of its delay is fixed, so a second one may enter.
    if (this.#count === 1 && !model.hasFit && leftMs > 2 * this.#latestMs) return true;
    return fits && this.#costBytes + costBytes <= model.peakThroughput * overloadedShare * leftMs;
  }

  /** Whether commands already queue for half as long as one with `leftMs` may, so that no load is light. */
  #isOverdue(leftMs: number, clock: Pick<Clock, "now">): boolean {
    const model = this.#model;
    const baseLatencyMs = baseLatencySpread * this.baseLatencyMs;
    const latencyMs = Math.max(this.#latencyMs, this.oldestMs(clock.now()));
    return model.isSteep && latencyMs - baseLatencyMs > Math.max(0, leftMs - baseLatencyMs) / 2;
  }

  /** Whether no round trip has shown what the assumed weight takes. */
  get #isUntried(): boolean {
    return !this.#hasQueued && this.#model.largestAmount < assumedWeight;
  }

  /** Round trips of one size cannot show how much of their delay is fixed, so twice that size may enter. */
  #needsContrast(costBytes: number, leftMs: number): boolean {
    const model = this.#model;
    if (model.hasFit || this.#state === "overloaded" || model.referenceMs === 0) return false;
    return this.#costBytes + costBytes <= 2 * model.largestAmount && leftMs > 4 * this.#latestMs;
  }

  /** Whether the state machine of a leader takes another command within `queueMs`. */
  #fitsApply(model: LatencyModel, queueMs: number, clock: Pick<Clock, "now">): boolean {
    const count = this.#count;
    if (count + 1 <= model.amountWithin(queueMs, assumedCount)) return true;
    if (!model.hasFit && count < contrastCount) return true;
    return !model.isSteep && count < contrastCount + this.#trickleCount(clock.now());
  }

  /**
   * How many more commands may enter while their cost is unknown. If they cost nothing, none stays in flight
   * for longer than two lone commands take. So once one does, the allowance is 0.
   */
  #trickleCount(now: number): number {
    const tripCount = this.oldestMs(now) / this.#model.referenceMs;
    const count = this.#state === "calm" && tripCount <= 2 ? trickleCountMax * tripCount : 0;
    // A burst takes a moment to arrive too. One more of its commands would cost a whole call of `apply`.
    return count < 1 ? 0 : count;
  }

  #showsQueue(latencyMs: number): boolean {
    return latencyMs > 2 * this.#model.referenceMs + queuedMsMin;
  }

  #planProbe(now: number): void {
    this.#probeAt = now + probeMs + probeFactor * this.baseLatencyMs;
    this.#isProbing = false;
  }

  #queueMs(baseLatencyMs = this.baseLatencyMs): number {
    return queueMsOf(this.#state, this.#options.queueMs, baseLatencyMs);
  }

  #change(costBytes: number, count: number): void {
    const { path } = this.#options;
    if (path !== undefined) {
      path.userCount += Math.sign(this.#count + count) - Math.sign(this.#count);
    }
    this.#costBytes += costBytes;
    this.#count += count;
    assert(this.#count >= 0 && this.#costBytes >= 0, "only commands in flight end");
  }

  /**
   * Whether a round trip of `ms` says nothing about the rate, since `count` commands of so little `costBytes`
   * cannot be its cause. Only a leader knows what its state machine takes for them.
   */
  #isAllFixed(costBytes: number, count: number, ms: number): boolean {
    const model = this.#options.apply?.model;
    if (model === undefined || costBytes >= smallWeight || this.#state === "overloaded")
      return false;
    return baseLatencySpread * model.longestMs(count) < ms;
  }

  /**
   * Whether such a round trip is to become the base. Unless its commands were the first in the window, it has
   * also waited for earlier syncs, and is used only for want of a better one.
   */
  #isNewBase(costBytes: number, wasFirst: boolean, ms: number): boolean {
    const { referenceMs, hasFit, fitAmountMin } = this.#model;
    if (fitAmountMin === 0) return true;
    if (costBytes + this.#costBytes >= smallWeight) return false;
    if (!wasFirst) return this.#showsQueue(Math.min(ms, this.#latencyMs));
    return !hasFit || this.#showsQueue(ms) || ms < referenceMs / baseLatencySpread;
  }

  /**
   * Whether `costBytes` has taken far longer than as much used to. Then the links or disks have changed, and
   * only a larger round trip can show whether they have a lower rate or a longer fixed delay. Under overload,
   * a probe shows that.
   */
  #hasJumped(costBytes: number, ms: number): boolean {
    const model = this.#model;
    if (!model.hasFit || this.#state === "overloaded") return false;
    const isSlower = ms > sampleRatioMin * model.longestMs(costBytes) && this.#showsQueue(ms);
    return isSlower && costBytes < sampleRatioMin * model.largestAmount;
  }

  /** The flights from `oldest` to `newest` have been served at once, of `count` commands in flight. */
  #measure(oldest: Flight, newest: Flight, count: number, now: number): void {
    const model = this.#model;
    this.#latencyMs = Math.min(now - oldest.enteredAt, oldest.earlierMs);
    // A probe had no queue before it, but the next command has. So a probe's delay is not used to predict it.
    if (!oldest.isProbe) this.#latestMs = now - oldest.enteredAt;
    if (this.#options.apply?.wasStall === true) this.#resumedAt = now;
    if (newest.enteredAt < this.#resumedAt) return;
    const amount = this.#served - newest.servedBefore;
    const ms = Math.max(0, now - newest.begunAt);
    model.boundReference(amount, ms);
    if (this.#isAllFixed(amount, count, ms)) {
      model.observeBaseLatency(
        amount,
        ms,
        this.#isNewBase(amount, amount === newest.costBytes, ms),
      );
    } else if (this.#hasJumped(amount, ms))
      model.resetReference(amount, ms, amount + this.#costBytes);
    else if (newest.headStartMs <= baseLatencySpread * ms) {
      // Answers come in batches. If the commands before these had been in flight for much longer than `ms`,
      // most of their work was done earlier, and counting it would give a rate that the group cannot keep.
      model.observe(amount, ms, amount + this.#costBytes, newest === this.#lone || oldest.isProbe);
    }
    if (oldest.isProbe && this.#state === "overloaded") {
      model.refit();
      this.#planProbe(now);
    }
    if (this.#showsQueue(now - newest.enteredAt)) this.#hasQueued = true;
    else if (this.#state === "calm") this.#hasQueued = false;
  }
}
