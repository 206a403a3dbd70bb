/** A limit is at most this many times an amount that was measured, unless the caller knows better. */
export const growthMax = 16;

/** Two rounds tell the fixed delay from a queue only if one had this many times the amount of the other. */
const contrastMin = 1.5;
const clearContrast = 2.5;

/** The shortest delay is forgotten by this factor in each round. */
const leastGrowth = 1.2;

/** The fixed delay is allowed this many times, so that it takes less than a third of a full round. */
export const fixedFactor = 3;

/** After this many rounds with about the same amount, a larger one measures the fixed delay. */
const alikeCountMax = 6;
const probeFactor = 1.7;

/**
 * Beyond this target, such a round would take too much of the time that its commands have left. Each round
 * with a queue then keeps only a share of the fixed delay, until a smaller round has measured it again.
 */
const probedMsMax = 1000;
const keptShare = 0.85;

/** What was measured in one round. */
export interface Round {
  /** The most work that a command of the round had before it, with its own. */
  readonly amount: number;
  /** The most work in flight until the round ended. Later work delays a round if they share a batch. */
  readonly peak: number;
  /** The longest time that a command of the round took. */
  readonly delayMs: number;
  /** The part of the delay that the amount cannot explain, if the amount was small. */
  readonly fixedMsMin: number | undefined;
  /** Whether the work came at once. Work that trickles in shows no cost until it fills a link. */
  readonly isBurst: boolean;
  /** Whether the round was part of a lasting overload, in which an error costs commands their time. */
  readonly isOverloaded: boolean;
}

/**
 * Finds the amount of work, in bytes or in commands, that is done within a given time.
 *
 * A delay has a part that grows with the amount, and a fixed part, such as a round trip or a sync. A lower
 * limit shortens only the first. So the fixed part is estimated from rounds with different amounts, and is
 * allowed in addition.
 */
export class DelayLimit {
  #amount = 0;
  #targetMs = 0;
  /** The amount that is expected to be done in a millisecond, however far the limit may grow. */
  #rate: number;
  /** An amount that is taken to need no time, for lack of a measurement. */
  #assumed = 0;
  #fixedMs = 0;
  /** The round with which the next one of another amount is compared. */
  #earlier: Round | undefined;
  #alikeCount = 0;
  /** About the shortest of the recent delays. Unlike the fixed delay, it has no wait for an earlier batch. */
  #leastMs = Infinity;
  /** The fixed delay under the last light load. A full link hides its round trip from later estimates. */
  #lightMs = 0;
  /** The fixed delay according to the last two rounds that were compared. */
  #heightMs = 0;

  /** `rate` is the amount in a millisecond that is expected until the first round. */
  constructor(rate: number) {
    this.#rate = rate;
  }

  /** The limit, as the rounds have set it. */
  get usualAmount(): number {
    return this.#amount;
  }

  /** The limit for this round. */
  get amount(): number {
    const probes = this.#alikeCount === alikeCountMax && this.#targetMs <= probedMsMax;
    return probes ? probeFactor * this.#amount : this.#amount;
  }

  /** The part of the delay that does not depend on the amount. */
  get fixedMs(): number {
    return this.#fixedMs;
  }

  /** The amount that is expected to take `ms`. */
  amountWithin(ms: number): number {
    return Math.max(this.#assumed, this.#rate * ms);
  }

  /** Sets the limit from `round`, for a queue of `queueMs`, and to at most `growth` times its amount. */
  onRound(round: Round, queueMs: number, growth: number = growthMax): void {
    const { amount, delayMs } = round;
    this.#leastMs = Math.min(leastGrowth * this.#leastMs + 1, delayMs);
    this.#lightMs = Math.min(round.fixedMsMin ?? this.#lightMs, this.#leastMs);
    const fixedMs = (this.#fixedMs = Math.max(
      this.#estimateFixed(round),
      round.fixedMsMin ?? this.#lightMs,
    ));
    const targetMs = (this.#targetMs = queueMs + fixedFactor * fixedMs);
    const baseMs = Math.min(fixedMs, this.#leastMs);
    const linear = (targetMs - baseMs) / (delayMs - baseMs);
    const scale = Math.max(targetMs / delayMs, round.isBurst ? Math.min(linear, growthMax) : 0);
    // A small round between large ones does not take back all that they have shown.
    const kept = Math.min(this.#amount / 2, amount * linear);
    this.#amount = Math.max(amount * Math.min(scale, growth), kept);
    this.#rate = Math.max(amount * scale, kept) / targetMs;
    this.#assumed = 0;
  }

  /** Raises the limit to `amount`, until the next round. */
  raise(amount: number): void {
    this.#amount = Math.max(this.#amount, amount);
  }

  /** Like `raise`, and lets in that much however little time the commands have. */
  assume(amount: number): void {
    this.raise(amount);
    this.#assumed = amount;
  }

  /** Replaces an assumed amount by what the beginning of a round has shown, for a queue of `queueMs`. */
  onQueueSeen({ amount, delayMs }: Round, queueMs: number): void {
    if (this.#assumed === 0) return;
    const queuedMs = delayMs - this.#fixedMs;
    this.#assumed = this.#amount = Math.min(
      this.#amount,
      (amount * (queueMs + this.#fixedMs)) / queuedMs,
    );
  }

  /** Draws a line through this round and an earlier one. Its height at no work is the fixed delay. */
  #estimateFixed(round: Round): number {
    const earlier = (this.#earlier ??= round);
    const small = round.amount < earlier.amount ? round : earlier;
    const large = small === round ? earlier : round;
    if (large.amount < contrastMin * small.peak) {
      this.#alikeCount = (this.#alikeCount % alikeCountMax) + 1;
      const hasChanged =
        isAlike(round.amount, earlier.amount) && !isAlike(round.delayMs, earlier.delayMs);
      if (hasChanged || !isAlike(earlier.amount, earlier.peak)) this.#earlier = round;
      const fades = this.#targetMs > probedMsMax && round.delayMs > contrastMin * this.#fixedMs;
      return Math.min((fades ? keptShare : 1) * this.#fixedMs, round.delayMs);
    }
    this.#earlier = round;
    this.#alikeCount = 0;
    const slope = Math.max(0, large.delayMs - small.delayMs) / (large.amount - small.peak);
    const height = Math.min(small.delayMs - slope * small.peak, large.delayMs);
    // Work waits for the batch before it in some rounds and not in others, so two rounds prove little.
    // A change of the rate looks like a fixed delay too, so under overload a rise must be seen twice.
    const isDoubtful = round.isOverloaded && large.amount < clearContrast * small.peak;
    const heightMax = isDoubtful ? Math.max(this.#fixedMs, this.#heightMs) : Infinity;
    this.#heightMs = height;
    return Math.min(round.delayMs, heightMax, Math.max(this.#fixedMs / 2, height));
  }
}

function isAlike(one: number, other: number): boolean {
  return one < contrastMin * other && other < contrastMin * one;
}
