import { RaftError } from "@quorate/core";
import { listen } from "../options/abort-signal.ts";
import type { DeadlineKey, Deadlines } from "./deadlines.ts";
import type { AbortSignalLike } from "../api/replica.ts";

/**
 * The result of `work`, or `unavailable` if that takes longer than `timeoutMs`, or `aborted` if the caller
 * gives up first. The work itself continues.
 */
export function withinCall<T>(
  work: Promise<T>,
  deadlines: Deadlines,
  timeoutMs: number,
  signal: AbortSignalLike | undefined,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const waiter = {
      onDeadline: () => reject(new RaftError("unavailable", "it did not finish in time")),
    };
    const key: DeadlineKey = deadlines.add(waiter, timeoutMs);
    const onAbort = (): void => {
      reject(new RaftError("aborted", "the call was aborted", { cause: signal?.reason }));
    };
    const unlisten = signal === undefined ? undefined : listen(signal, onAbort);
    if (unlisten instanceof RaftError) reject(unlisten);
    void work.then(resolve, reject).finally(() => {
      deadlines.remove(key);
      if (typeof unlisten === "function") unlisten();
    });
  });
}
