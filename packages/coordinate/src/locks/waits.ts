import { isTransient } from "@quorate/core";
import { type AbortSignalLike, type Backoff, retrying, whenAborted } from "@quorate/runtime";
import type { RawChange, WatchRequest } from "@quorate/store";
import type { Connection } from "../front/connection.ts";

/** The pauses between the attempts at a call that locks, leaders and presences make. */
export const backoff: Backoff = { firstMs: 10, longestMs: 500 };

/** Calls `listener` when `signal` aborts, or now if it has, until the returned function is called. */
export function onAbort(
  signal: AbortSignalLike | undefined,
  listener: (reason: unknown) => void,
): () => void {
  if (signal?.aborted === false) return whenAborted(signal, () => listener(signal.reason));
  if (signal !== undefined) listener(signal.reason);
  return () => {};
}

/** Throws the reason of `signal`, if it has aborted. */
export function checkSignal(signal: AbortSignalLike): void {
  if (signal.aborted) throw signal.reason;
}

/**
 * Waits for a change for which `matters` is true. If the watch fails with a transient error, a
 * change may have been missed, and that error is returned after a short pause. In both cases the
 * caller must read the keys again.
 */
export async function changed(
  connection: Connection,
  signal: AbortSignalLike,
  request: WatchRequest,
  matters: (change: RawChange) => boolean = () => true,
): Promise<unknown> {
  let failure: unknown;
  try {
    const watch = await connection.raw.watch(request, { signal });
    const unlisten = onAbort(signal, () => watch.close());
    try {
      let batch = await watch.next();
      while (batch !== undefined && !batch.changes.some(matters)) batch = await watch.next();
    } finally {
      unlisten();
      watch.close();
    }
  } catch (error) {
    checkSignal(signal);
    if (!isTransient(error)) throw error;
    failure = error;
    await connection.scope(signal).sleep(backoff.firstMs, { routine: retrying });
  }
  checkSignal(signal);
  return failure;
}
