import { type CallOptions, whenAborted } from "@quorate/runtime";
import { Timeout } from "./timeout.ts";

/**
 * Resolves with the result of `work`, or with undefined if it fails, takes longer than `timeoutMs`
 * milliseconds, or the caller gives up first. Never rejects.
 */
export function resultWithin<T>(
  work: Promise<T>,
  timeoutMs: number,
  signal: CallOptions["signal"],
): Promise<T | undefined> {
  return new Promise((resolve) => {
    const finish = (result?: T): void => {
      timeout.cancel();
      unlisten?.();
      resolve(result);
    };
    const giveUp = (): void => finish();
    const timeout = new Timeout(timeoutMs, giveUp);
    const unlisten = signal && whenAborted(signal, giveUp);
    work.then(finish, giveUp);
    if (signal?.aborted === true) giveUp();
  });
}
