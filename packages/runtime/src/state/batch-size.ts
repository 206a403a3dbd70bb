/** The most commands in the first call of `apply`, when nothing is known about their cost. */
const firstCountMax = 32;

/** A call may have this many times as many commands as one that was measured. */
const growthMax = 4;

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
  #commandMs: number | undefined;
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

  /** How many commands take about `ms`, but at least those of two calls. Undefined before the first call. */
  countWithin(ms: number): number | undefined {
    if (this.#commandMs === undefined) return undefined;
    return Math.max(2, Math.max(ms, 2 * this.#callMs) / this.#commandMs);
  }

  /** Notes that a call with `count` commands took `ms`. */
  onCall(count: number, ms: number): void {
    this.#estimateCall(count, ms);
    const commandsMs = ms - this.#callMs;
    this.#commandMs = commandsMs / count;
    const allowedMs = Math.max(this.#targetMs, this.#callMs);
    const fitting = Math.max(1, Math.floor(allowedMs / this.#commandMs));
    const isCostly = commandsMs > Math.max(2 * this.#callMs, noiseShare * this.#targetMs);
    if (isCostly) this.#countMax = Math.min(this.#countMax, fitting);
    this.#countMax = Math.max(this.#countMax, Math.min(fitting, growthMax * count));
    if (this.#alikeCount >= alikeCountMax && isAlike(this.#countMax, count)) {
      this.#countMax = 2 * count;
    }
  }

  /** Draws a line through this call and an earlier one. Its height at no commands is the cost of a call. */
  #estimateCall(count: number, ms: number): void {
    const earlierCount = this.#earlierCount;
    const earlierMs = this.#earlierMs;
    this.#earlierCount = count;
    this.#earlierMs = ms;
    if (earlierCount === 0 || isAlike(count, earlierCount)) {
      this.#alikeCount++;
      this.#callMs = Math.min(this.#callMs, ms);
      return;
    }
    const height = (earlierMs * count - ms * earlierCount) / (count - earlierCount);
    this.#callMs = Math.min(Math.max(height, keptShare * this.#callMs), ms, earlierMs);
    this.#alikeCount = 0;
  }
}

function isAlike(count: number, other: number): boolean {
  return count < contrastMin * other && other < contrastMin * count;
}
