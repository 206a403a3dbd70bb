import { ignoreError, RaftError } from "@quorate/core";
import type { AbortSignalLike } from "../api/replica.ts";

/**
 * Whether `signal`, which may come from untyped JavaScript, has the methods of an `AbortSignal`.
 */
export function isSignal(signal: unknown): boolean {
  return (
    typeof signal === "object" &&
    signal !== null &&
    "addEventListener" in signal &&
    typeof signal.addEventListener === "function" &&
    "removeEventListener" in signal &&
    typeof signal.removeEventListener === "function"
  );
}

/** What to call when a signal is aborted. */
interface AbortListeners {
  readonly calls: Set<{ readonly onAbort: () => void }>;
  readonly tell: () => void;
}

/**
 * One listener serves all calls with the same signal. Node.js searches the listeners of a signal whenever one is
 * added, so with one for each call, thousands of waiting calls would take quadratic time.
 */
const audiences = new WeakMap<AbortSignalLike, AbortListeners>();

/**
 * Calls `onAbort` when `signal` is aborted, until the returned function is called. This function
 * and the returned one pass on any error that the signal's own methods throw.
 */
export function whenAborted(signal: AbortSignalLike, onAbort: () => void): () => void {
  if (signal.isLight === true) {
    // A function of its own, since a signal takes each only once.
    const listener = (): void => onAbort();
    signal.addEventListener("abort", listener);
    return () => signal.removeEventListener("abort", listener);
  }
  const audience = audiences.get(signal) ?? gather(signal);
  const call = { onAbort };
  audience.calls.add(call);
  return () => {
    if (!audience.calls.delete(call) || audience.calls.size > 0) return;
    audiences.delete(signal);
    signal.removeEventListener("abort", audience.tell);
  };
}

function gather(signal: AbortSignalLike): AbortListeners {
  const calls: AbortListeners["calls"] = new Set();
  const tell = (): void => {
    for (const { onAbort } of [...calls]) onAbort();
  };
  signal.addEventListener("abort", tell);
  const audience = { calls, tell };
  audiences.set(signal, audience);
  return audience;
}

/**
 * Listens as `whenAborted` does, to the signal of a call to a replica. The signal belongs to the
 * caller: if it throws, that is an error of the call, which is returned, and not of the replica.
 */
export function listen(signal: AbortSignalLike, onAbort: () => void): (() => void) | RaftError {
  let unlisten: () => void;
  try {
    unlisten = whenAborted(signal, onAbort);
  } catch (cause) {
    return new RaftError("invalid_argument", "the signal cannot be listened to", { cause });
  }
  return () => {
    try {
      unlisten();
    } catch (error) {
      // The call has settled, so nothing that the signal still reports can change it.
      ignoreError(error);
    }
  };
}

/** The error for a caller that gave up before anything had happened. */
export function abortedUntouched(message: string, cause: unknown): RaftError {
  return new RaftError("aborted", message, { outcome: "not-applied", cause });
}

/** Throws `aborted` if the caller no longer wants the replica that is being started. */
export function checkWanted(signal: AbortSignalLike | undefined): void {
  if (signal?.aborted !== true) return;
  throw new RaftError("aborted", "the start of the replica was aborted", { cause: signal.reason });
}
