import { at } from "@quorate/core";
import { type Division, excessFor } from "./division.ts";

/** The calls are judged in periods of at least so many milliseconds, and so many calls. */
const periodMs = 30_000;
const periodCallCount = 10;
/** How many of a period's waits are kept to find their cause. */
const sampleCountMax = 100;

/** Why a call has waited, if that was neither the start of a process, an outage, nor a nearly full window. */
export type WaitCause =
  /** The process had to read the count. */
  | { readonly kind: "read" }
  /** The process has no share, since there are too many. */
  | { readonly kind: "crowd" }
  /** The share was less than `cost`, which includes the key's other calls that were under way. */
  | {
      readonly kind: "share";
      readonly limit: number;
      readonly cost: number;
      readonly division: Division | undefined;
    };

/** Counts how many calls with a tolerance are answered at once, and explains it if most are not. */
export class Waits {
  callCount = 0;
  atOnceCount = 0;
  readonly #warn: (reason: string) => void;
  #period: { readonly beganMs: number; readonly callCount: number; waitCount: number } | undefined;
  readonly #samples: WaitCause[] = [];

  constructor(warn: (reason: string) => void) {
    this.#warn = warn;
  }

  /** Notes that the latest of the counted calls has to wait. */
  note(cause: WaitCause, nowMs: number): void {
    const period = (this.#period ??= {
      beganMs: nowMs,
      callCount: this.callCount - 1,
      waitCount: 0,
    });
    this.#samples[period.waitCount++ % sampleCountMax] = cause;
    const callCount = this.callCount - period.callCount;
    if (nowMs - period.beganMs < periodMs || callCount < periodCallCount) return;
    const samples = this.#samples.splice(0);
    this.#period = undefined;
    if (period.waitCount <= callCount / 2) return;
    const percent = Math.round((100 * period.waitCount) / callCount);
    this.#warn(
      `${percent} % of the rate limits with a tolerance wait in this process, because ${explain(samples)}`,
    );
  }
}

function explain(samples: readonly WaitCause[]): string {
  const countOf = (kind: WaitCause["kind"]): number =>
    samples.filter((one) => one.kind === kind).length;
  const shares = samples.filter((one) => one.kind === "share");
  if (countOf("crowd") > Math.max(shares.length, countOf("read"))) {
    return "too many processes, or too many different limits, have shares of a tolerance already";
  }
  if (countOf("read") > shares.length) {
    return (
      "it has to read the count of each visitor whom it has not seen lately, whatever the tolerance. Only " +
      "a member of the group, with shared memory and at most four million keys, knows all counts"
    );
  }
  // The advice suits nine calls in ten, so that a single flood does not decide it.
  shares.sort((one, other) => one.cost / one.limit - other.cost / other.limit);
  const { limit, cost, division } = at(shares, Math.floor(0.9 * shares.length));
  // Without a share, a process does not know how many others there are.
  const { livingCount = 3, deadFraction = 0 } = division ?? {};
  if (deadFraction >= 1 / 2) {
    const held = deadFraction === 1 ? "the whole" : `${Math.round(100 * deadFraction)} % of the`;
    return (
      `other processes hold ${held} tolerance. A process that was killed keeps its share for the length ` +
      "of a window, so close the store before a process ends"
    );
  }
  const excess = excessFor(cost, livingCount, deadFraction);
  const advice =
    excess > limit
      ? "No tolerance is large enough for that: allow more calls in a longer window"
      : `A tolerance of ${toleranceFor(excess, limit)} would be enough`;
  const calls = cost === 1 ? "one call" : `the ${cost} calls that a visitor makes at once`;
  return `its share of the tolerance of a limit of ${limit} is less than ${calls}. ${advice}`;
}

/** The least tolerance in hundredths that gives `excess`. In floating point, 100 × 0.57 is less than 57. */
function toleranceFor(excess: number, limit: number): number {
  const percent = Math.ceil((100 * excess) / limit);
  return (limit * (percent / 100) < excess ? percent + 1 : percent) / 100;
}
