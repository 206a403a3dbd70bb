/** The most commands in the first call of `apply`, when nothing is known about their cost. */
const firstCountMax = 32;

/** A call may have this many times as many commands as one that was measured. */
const growthMax = 8;

/** The same if two slow calls took the same time, to within this share, and their commands next to none. */
const freeGrowthMax = 32;
const freeShare = 0.1;

/** A call during which the event loop goes on may take this many times the target. */
const unblockedFactor = 8;

/** Its commands may also take this many times the cost of the call, up to a time in milliseconds. */
const workPerCall = 5;
const workMsMax = 600;

/** Below this cost of a call, in milliseconds, a few more calls for a burst do no harm. */
const cheapCallMs = 0.1;

/** Two calls tell the costs apart only if one has at least this many times the commands of the other. */
const contrastMin = 1.5;

/** After this many slow calls of about the same size, a larger call measures the cost of a call again. */
const alikeCountMax = 16;

/**
 * Two calls prove little, since the time of a sync varies. So they leave this share of the cost of a call.
 */
const keptShare = 0.9;

/** A time below this share of the target may be noise, and does not make calls smaller. */
const noiseShare = 1 / 16;

/**
 * Decides how many commands one call of `apply` gets, from how long earlier calls took.
 *
 * A call has a cost of its own, such as the sync of a transaction, and a cost for each command. Smaller calls
 * reduce only the second, and pay the first more often. So the two are estimated apart, from calls of
 * different sizes. The commands of a call may take the target time, or as long as the call itself if that
 * is more.
 */
export class BatchSize {
  readonly #targetMs: number;
  #countMax = firstCountMax;
  #callMs = 0;
  #areCommandsFree = false;
  /** The call with which the next one of another size is compared. */
  #earlierCount = 0;
  #earlierMs = 0;
  /** How many calls had about the size of that call. */
  #alikeCount = alikeCountMax;

  constructor(targetMs: number) {
    this.#targetMs = targetMs;
  }

  /** The most commands for the next call; at least 1. */
  get countMax(): number {
    return this.#countMax;
  }

  /** Whether the last two calls were slow, and nearly all of their time was the cost of the call itself. */
  get areCommandsFree(): boolean {
    return this.#areCommandsFree;
  }

  /** Notes that a call with `count` commands took `ms`, in which it `hasBlocked` the event loop or not. */
  onCall(count: number, ms: number, hasBlocked = true): void {
    const changeMs = Math.abs(ms - this.#earlierMs);
    this.#estimateCall(count, ms);
    const callMs = this.#callMs;
    const targetMs = hasBlocked ? this.#targetMs : unblockedFactor * this.#targetMs;
    const commandsMs = Math.max(0, ms - callMs);
    const commandMs = commandsMs / count;
    this.#areCommandsFree = ms > this.#targetMs && Math.max(changeMs, commandsMs) < freeShare * ms;
    const growth = this.#areCommandsFree && !hasBlocked ? freeGrowthMax : growthMax;
    const workMs = hasBlocked ? 0 : Math.min(workPerCall * callMs, workMsMax);
    const fitting = Math.max(1, Math.floor(Math.max(targetMs, callMs, workMs) / commandMs));
    const isCostly = commandsMs > Math.max(2 * callMs, noiseShare * targetMs);
    if (isCostly) this.#countMax = Math.min(this.#countMax, fitting);
    this.#fallBackTo(Math.ceil(this.#countMax / 2));
    this.#countMax = Math.max(this.#countMax, Math.min(fitting, growth * count));
    if (this.#alikeCount >= alikeCountMax && isAlike(this.#countMax, count)) {
      this.#countMax = 2 * count;
    }
  }

  /** No call was made for a while. */
  onIdle(): void {
    this.#fallBackTo(firstCountMax);
  }

  /**
   * The next burst may have costlier commands. So where a call is cheap, only large calls keep calls large.
   */
  #fallBackTo(count: number): void {
    if (this.#callMs >= cheapCallMs) return;
    this.#countMax = Math.min(this.#countMax, Math.max(firstCountMax, count));
  }

  /** Draws a line through this call and an earlier one. Its height at no commands is the cost of a call. */
  #estimateCall(count: number, ms: number): void {
    const earlierCount = this.#earlierCount;
    const earlierMs = this.#earlierMs;
    const keptMs = keptShare * this.#callMs;
    this.#earlierCount = count;
    this.#earlierMs = ms;
    if (earlierCount === 0 || isAlike(count, earlierCount)) {
      // If the same work takes much longer than before, either cost may have risen.
      this.#alikeCount = ms > 2 * earlierMs ? alikeCountMax : this.#alikeCount + 1;
      this.#callMs = Math.max(keptMs, Math.min(this.#callMs, ms));
      return;
    }
    const height = (earlierMs * count - ms * earlierCount) / (count - earlierCount);
    this.#callMs = Math.max(keptMs, Math.min(height, ms, earlierMs));
    // No line fits if the smaller call took much longer.
    this.#alikeCount = count < earlierCount && ms > 2 * earlierMs ? alikeCountMax : 0;
  }
}

function isAlike(count: number, other: number): boolean {
  return count < contrastMin * other && other < contrastMin * count;
}
