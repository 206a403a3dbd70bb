/** How often a known fault was met: in `count` of `among` new seeds or days. */
export interface Frequency {
  readonly count: number;
  readonly among: number;
}

/** Chance makes a fault whose frequency has not changed fail at most one run in this many. */
const runsPerFalseAlarm = 1000;

/**
 * Whether a fault was `seen` more often than chance can explain, if it is still as frequent as `listed`.
 *
 * Both counts are samples, so this is the conditional test of two Poisson rates: if the rates are equal, each
 * occurrence falls into one of the samples with a probability that is proportional to the sample's size.
 */
export function isClearlyMoreFrequent(seen: Frequency, listed: Frequency): boolean {
  const share = seen.among / (seen.among + listed.among);
  return binomialTail(seen.count, seen.count + listed.count, share) < 1 / runsPerFalseAlarm;
}

/** The probability of at least `least` successes in `trialCount` trials. */
function binomialTail(least: number, trialCount: number, probability: number): number {
  // The terms of a long sum would underflow without logarithms.
  let logTerm = trialCount * Math.log(1 - probability);
  let below = 0;
  for (let count = 0; count < least; count++) {
    below += Math.exp(logTerm);
    logTerm += Math.log(((trialCount - count) / (count + 1)) * (probability / (1 - probability)));
  }
  return 1 - below;
}
