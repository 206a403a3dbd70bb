/** Pauses between attempts, which double with each failure. */
export interface Backoff {
  /** The pause after the first failure, in milliseconds. */
  readonly firstMs: number;
  /** The longest pause, in milliseconds. */
  readonly longestMs: number;
}

/** Returns the pause after `failureCount` failures in a row, in milliseconds, without jitter. */
export function backoffMs(failureCount: number, { firstMs, longestMs }: Backoff): number {
  return Math.min(firstMs * 2 ** (failureCount - 1), longestMs);
}
