import { RaftError, transienceOf } from "@quorate/core";
import type { Backoff, RetryPolicy } from "@quorate/runtime";
import { HeldBackError } from "../front/held-back.ts";

/** The pauses between the attempts at a call that jobs make. */
export const backoff: Backoff = { firstMs: 20, longestMs: 1000 };

/** How many brief errors in a row go unreported. With `backoff`, they take a few seconds. */
const briefCountMax = 8;

/** Whether `error`, the last of `failureCount` failures in a row, is worth reporting. */
export function isLasting(error: unknown, failureCount: number): boolean {
  if (failureCount > briefCountMax) return true;
  // A pause of the instance fails calls at once, however short it is.
  const reason = error instanceof RaftError && error.code === "aborted" ? error.cause : error;
  return !(reason instanceof HeldBackError) && transienceOf(error) !== "brief";
}

/**
 * Returns the policy of a job's background calls. They have no caller to fail, so every error is
 * retried, and those that last are passed to `onFailure`.
 */
export function retryAll(onFailure: (error: unknown) => void): RetryPolicy {
  const shouldRetry = (error: unknown, failureCount: number): boolean => {
    if (isLasting(error, failureCount)) onFailure(error);
    return true;
  };
  return { shouldRetry, ...backoff };
}
