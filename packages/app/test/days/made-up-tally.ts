import type { Tally } from "./tally.ts";

/** A tally for tests: each of `count` calls takes `ms`, and the first `failedCount` of them fail. */
export function madeUpTally(count: number, ms: number, failedCount = 0): Tally {
  const ordinals = Array.from({ length: count }, (_, ordinal) => ordinal);
  return {
    exemptCount: 0,
    failures: failedCount === 0 ? {} : { busy: failedCount },
    served: ordinals.slice(failedCount),
    failed: ordinals.slice(0, failedCount),
    meanMs: ms,
    longestMs: ms,
    firstMs: ms,
    outageMs: ms,
    hasMetStall: false,
    hasMetHandover: false,
  };
}
