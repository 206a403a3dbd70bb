import { type ErrorCode, RaftError } from "@quorate/core";
import {
  type AbortSignalLike,
  type Clock,
  retrying,
  type Routine,
  routinely,
  whenAborted,
} from "@quorate/runtime";
import type { RawChange, WatchRequest } from "@quorate/store";
import type { Connection } from "../front/connection.ts";

const passingCodes: ReadonlySet<ErrorCode> = new Set([
  "busy",
  "compacted",
  "deadline_exceeded",
  "disk_full",
  "leader_not_ready",
  "leadership_lost",
  "lease_not_found",
  "not_leader",
  "session_expired",
  "stopped",
  "superseded",
  "transferring",
  "unavailable",
]);

/** Whether another attempt may succeed without anybody changing the program. */
export function isPassing(error: unknown): boolean {
  return error instanceof RaftError && passingCodes.has(error.code);
}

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

/** Settles as `step` does, or earlier with the reason of `signal`. */
export function unlessAborted<T>(signal: AbortSignalLike, step: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    void step.then(resolve, reject).then(onAbort(signal, reject));
  });
}

/** Waits for `step` to settle either way, but at most `ms`. */
export function atMost(
  clock: Clock,
  ms: number,
  step: Promise<unknown>,
  routine?: Routine,
): Promise<void> {
  return new Promise((resolve) => {
    const timer = clock.setTimer(ms, resolve);
    if (routine !== undefined) routinely(timer, routine);
    const end = (): void => {
      timer.cancel();
      resolve();
    };
    step.then(end, end);
  });
}

/** Waits for `ms`. Throws the reason of `signal` as soon as it aborts. */
export async function sleep(
  clock: Clock,
  ms: number,
  signal: AbortSignalLike,
  routine?: Routine,
): Promise<void> {
  let unlisten: (() => void) | undefined;
  const aborted = new Promise((wake) => void (unlisten = onAbort(signal, wake)));
  await atMost(clock, ms, aborted, routine);
  unlisten?.();
  checkSignal(signal);
}

/** Repeats `attempt` while it fails for a passing reason. Once `signal` has aborted, throws its reason. */
export async function persist<T>(
  clock: Clock,
  signal: AbortSignalLike,
  attempt: () => Promise<T>,
): Promise<T> {
  for (let delayMs = 10; ; delayMs = Math.min(2 * delayMs, 500)) {
    try {
      return await attempt();
    } catch (error) {
      checkSignal(signal);
      if (!isPassing(error)) throw error;
    }
    await sleep(clock, delayMs, signal, retrying);
  }
}

/**
 * Waits for a change that `matters`, or until one may have been missed, and then returns why. Either way,
 * the caller reads again.
 */
export async function changed(
  { raw, platform }: Connection,
  signal: AbortSignalLike,
  request: WatchRequest,
  matters: (change: RawChange) => boolean = () => true,
): Promise<unknown> {
  let failure: unknown;
  const wait = async (): Promise<void> => {
    const watch = await raw.watch(request, { signal });
    const unlisten = onAbort(signal, () => watch.close());
    try {
      let batch = await watch.next();
      while (batch !== undefined && !batch.changes.some(matters)) batch = await watch.next();
    } finally {
      unlisten();
      watch.close();
    }
  };
  await persist(platform.clock, signal, async () => {
    if (failure !== undefined) return;
    await wait().catch((error: unknown) => {
      failure = error;
      throw error;
    });
  });
  checkSignal(signal);
  return failure;
}
