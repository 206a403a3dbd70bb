import { assert } from "@quorate/core";

/**
 * - `calm`: no command waits for admission to the window.
 * - `burst`: more commands have arrived than may be in flight, so some wait.
 * - `overloaded`: commands have waited for a while without a break, although the group serves others.
 */
export type LoadState = "calm" | "burst" | "overloaded";

/** A burst needs up to this many round trips to open the window. Each usually takes at most half a second. */
const burstTripCount = 3;
const burstMsMax = burstTripCount * 500;

/**
 * An overload has ended once no command has waited for a round trip and this many milliseconds. The value is
 * empirical. `test/overload.test.ts` fails with four times this value.
 */
const calmMs = 500;

/** Commands that wait for less than this, a default tick, do not keep the queue in the state `overloaded`. */
const briefMsMax = 100;

/** A queue drains if less than this share of what it serves arrives. The rest allows for uneven batches. */
const drainingShare = 0.9;

/** What a `CommandWindow` knows about the commands in flight. */
interface WindowLatencies {
  readonly count: number;
  readonly baseLatencyMs: number;
  predictedLatencyMs(costBytes: number): number;
}

/**
 * Tells a burst from an overload, for the commands that wait in front of a congestion window (`CommandWindow`). A
 * burst is a queue that goes away by itself, and should be waited out. An overload is a standing queue, and some
 * of its commands must be refused. As in CoDel, the two differ in how long the queue lasts, and not in its
 * length. Unlike there, only time in which the group serves commands counts, so an election is no overload.
 *
 * Only waiting changes the state: a refusal is no evidence of overload. The state selects the window's target
 * delay, and how early a `CommandQueue` refuses. All amounts are costs in bytes: a command's length plus a
 * constant overhead. A queue is *in front of* this one if commands pass it first, as that of the application's
 * thread.
 */
export class Load {
  #state: LoadState = "calm";
  /** When the queue left `calm`, since when it has not been empty, and when a wait last counted as load. */
  #beganAt = 0;
  #unbrokenSince = Infinity;
  #waitedAt = 0;
  /** A burst ends at this time, when the queue has been empty for as long as commands had waited before. */
  #restsUntil = 0;
  /** The time and the bytes served since the first answer. The time before that answer may be an election. */
  #servingMs = -Infinity;
  #servedAt = 0;
  #served = 0;
  /** The bytes that have arrived in this state, and those that have been served in it. */
  #inflow = 0;
  #outflow = 0;
  /** Whether a queue in front of this one absorbs an overload, so that `#inflow` shows too little. */
  #isOverloadAhead = false;
  /** The longest timeout of a command that has expired in flight since the last one was served. */
  #expiredMs = 0;

  get state(): LoadState {
    return this.#state;
  }

  /** For how long commands have been waiting; 0 when calm. */
  get waitingMs(): number {
    return this.#state === "calm" ? 0 : this.#waitedAt - this.#beganAt;
  }

  /** For how long the group has been serving commands while others wait; negative if it has served none. */
  get servingMs(): number {
    return this.#servingMs;
  }

  /** The throughput during that time, in bytes per millisecond. */
  get throughput(): number {
    return this.#served / this.#servingMs;
  }

  /** Whether the queue will become empty if things go on as they have. */
  get isDraining(): boolean {
    return !this.#isOverloadAhead && this.#inflow <= drainingShare * this.#outflow;
  }

  /** Whether so much more arrives than is served that commands will have to be refused. */
  get isGrowing(): boolean {
    if (this.#state !== "overloaded") return false;
    return this.#isOverloadAhead || drainingShare * this.#inflow > this.#outflow;
  }

  /** Whether commands have just been seen to wait under an overload that does not drain. */
  isPressing(now: number): boolean {
    return this.#state === "overloaded" && this.#waitedAt === now && !this.isDraining;
  }

  /**
   * Whether a command with at least `timeoutMs` has expired in flight, and none was served since. If all
   * commands enter too late, as after an outage, nothing else shows the overload.
   */
  hasExpired(timeoutMs: number): boolean {
    return timeoutMs <= this.#expiredMs;
  }

  /** A command with `timeoutMs` has expired in flight. */
  onExpired(timeoutMs: number): void {
    if (this.#state !== "calm") this.#expiredMs = Math.max(this.#expiredMs, timeoutMs);
  }

  onArrived(costBytes: number): void {
    if (this.#state !== "calm") this.#inflow += costBytes;
  }

  /** `costBytes` was served. If that ends a stall, the time of the stall says nothing about the capacity. */
  onServed(costBytes: number, now: number, endsStall: boolean): void {
    if (this.#state === "calm") return;
    if (this.#servingMs >= 0 && !endsStall) {
      this.#servingMs += now - this.#servedAt;
      this.#served += costBytes;
    }
    this.#servingMs = Math.max(0, this.#servingMs);
    this.#servedAt = now;
    this.#expiredMs = 0;
    this.#outflow += costBytes;
  }

  /** Enters `overloaded` at once, because a queue in front of this one is overloaded and does not drain. */
  onOverloadAhead(now: number, window: WindowLatencies): void {
    this.update(true, now, window);
    if (this.#state !== "overloaded") this.#enter("overloaded");
    this.#beganAt = Math.min(this.#beganAt, now - burstMsMax);
    this.#waitedAt = now;
    this.#isOverloadAhead = true;
  }

  /** Changes the state if that is due. `isWaiting` says whether commands wait for admission to the window. */
  update(isWaiting: boolean, now: number, window: WindowLatencies): void {
    if (!isWaiting && this.#unbrokenSince < Infinity) {
      this.#restsUntil = 2 * now - this.#unbrokenSince;
    }
    const hasRested = this.#unbrokenSince === Infinity && now >= this.#restsUntil;
    this.#unbrokenSince = isWaiting ? Math.min(this.#unbrokenSince, now) : Infinity;
    switch (this.#state) {
      case "calm":
        assert(this.#servingMs < 0 && this.#inflow === 0, "a calm queue remembers no earlier load");
        if (!isWaiting) return;
        this.#beganAt = this.#waitedAt = now;
        return this.#enter("burst");
      case "burst":
        // A round trip may end all waiting commands at once, so an empty queue alone ends no burst.
        if (hasRested || (!isWaiting && window.count === 0)) {
          return this.#calmDown(isWaiting, now, window);
        }
        if (!isWaiting) return;
        this.#waitedAt = now;
        if (this.#servingMs < Math.max(burstMsMax, burstTripCount * window.baseLatencyMs)) return;
        return this.#enter("overloaded");
      case "overloaded":
        if (now - this.#unbrokenSince >= briefMsMax) this.#waitedAt = now;
        else if (now - this.#waitedAt > window.predictedLatencyMs(0) + calmMs) {
          this.#calmDown(isWaiting, now, window);
        }
    }
  }

  #calmDown(isWaiting: boolean, now: number, window: WindowLatencies): void {
    this.#enter("calm");
    this.update(isWaiting, now, window);
  }

  #enter(state: LoadState): void {
    this.#state = state;
    this.#inflow = this.#outflow = 0;
    this.#isOverloadAhead = false;
    if (state === "calm") [this.#servingMs, this.#served, this.#expiredMs] = [-Infinity, 0, 0];
  }
}
