/** Two rounds tell the fixed delay from a queue only if one had this many times the amount of the other. */
const contrastMin = 1.5;
/** From this contrast on, a change of the rate is too unlikely to explain what two rounds show. */
const clearContrast = 2.5;

/** The shortest delay is forgotten by this factor in each round. */
const leastGrowth = 1.2;

/** The share of a fading estimate that is left after a round with a queue. */
const keptShare = 0.85;

/** What was measured in one round. */
export interface Round {
  /** The most work that a command of the round had before it, with its own. */
  readonly amount: number;
  /** The most work in flight until the round ended. Later work delays a round if they share a batch. */
  readonly peak: number;
  /** The longest time that a command of the round took. */
  readonly delayMs: number;
  /** The part of the delay that the amount cannot explain, if that is known. */
  readonly fixedMsMin: number | undefined;
  /** Whether the work came at once. Work that trickles in shows no cost until it fills a link. */
  readonly isBurst: boolean;
  /** Whether the delay is the time of the work itself, without any wait for a shared link or disk. */
  readonly isExact: boolean;
}

/**
 * Estimates the part of a delay that does not depend on the amount of work. It draws a line through two
 * rounds with different amounts, and takes the height of that line at no work.
 */
export class FixedDelay {
  #ms = 0;
  /** The round with which the next one of another amount is compared. */
  #earlier: Round | undefined;
  #alikeCount = 0;
  /** About the shortest of the recent delays. */
  #leastMs = Infinity;
  /** The fixed delay under the last light load. A full link hides its round trip from later lines. */
  #lightMs = 0;
  /** The height of the last line. */
  #heightMs = 0;

  /** The estimate. It includes the wait for an earlier sync or call, if commands have to wait for one. */
  get ms(): number {
    return this.#ms;
  }

  /** The estimate without such a wait, as it applies to a burst. */
  get baseMs(): number {
    return Math.min(this.#ms, this.#leastMs);
  }

  /** How many rounds in a row were too alike for a line. */
  get alikeCount(): number {
    return this.#alikeCount;
  }

  /** Takes a round. If the estimate `fades`, it shrinks for as long as no line confirms it. */
  onRound(round: Round, fades: boolean): void {
    this.#leastMs = Math.min(leastGrowth * this.#leastMs + 1, round.delayMs);
    this.#lightMs = Math.min(round.fixedMsMin ?? this.#lightMs, this.#leastMs);
    const estimateMs = Math.min(this.#estimate(round, fades), round.delayMs);
    this.#ms = Math.max(estimateMs, round.fixedMsMin ?? this.#lightMs);
  }

  #estimate(round: Round, fades: boolean): number {
    const earlier = (this.#earlier ??= round);
    const small = round.amount < earlier.amount ? round : earlier;
    const large = small === round ? earlier : round;
    if (large.amount >= contrastMin * small.peak) {
      this.#earlier = round;
      this.#alikeCount = 0;
      return this.#fromLine(small, large);
    }
    this.#alikeCount++;
    // An earlier round is of no use if the costs have changed since, or if its amount is uncertain.
    const hasChanged =
      isAlike(round.amount, earlier.amount) && !isAlike(round.delayMs, earlier.delayMs);
    if (hasChanged || !isAlike(earlier.amount, earlier.peak)) this.#earlier = round;
    const hasQueue = round.delayMs > contrastMin * this.#ms;
    return fades && hasQueue ? keptShare * this.#ms : this.#ms;
  }

  #fromLine(small: Round, large: Round): number {
    const slope = Math.max(0, large.delayMs - small.delayMs) / (large.amount - small.peak);
    const heightMs = Math.min(small.delayMs - slope * small.peak, large.delayMs);
    // A change of the rate looks like a fixed delay too, so a rise must be seen twice.
    const isDoubtful = !large.isExact && large.amount < clearContrast * small.peak;
    const msMax = isDoubtful ? Math.max(this.#ms, this.#heightMs) : Infinity;
    this.#heightMs = heightMs;
    // Work waits for the batch before it in some rounds and not in others, so the estimate falls in steps.
    return Math.min(msMax, Math.max(this.#ms / 2, heightMs));
  }
}

function isAlike(one: number, other: number): boolean {
  return one < contrastMin * other && other < contrastMin * one;
}
