import { setTimeout as delay, setImmediate } from "node:timers/promises";

/** What both ways of calling have in common. */
interface Calling {
  /** Receives the error of each call that fails. Without it, the first failure ends the load. */
  readonly onFailure?: (error: unknown) => void;
}

/** Clients that each wait for an answer before they call again. */
export interface Loops extends Calling {
  readonly clients: number;
  readonly ms: number;
  /** Whether a loop of the calls can keep the event loop from turning. */
  readonly isLocal?: boolean;
}

/** Calls that start at a fixed rate, so that a stall delays all that fall into it. */
export interface Pacing extends Calling {
  readonly perSecond: number;
  readonly isOver: (passedMs: number) => boolean;
  /** How often the calls that are due are started. By default, as often as one is due. */
  readonly tickMs?: number;
  /** The most calls that one tick starts, so that a rate which is too high cannot block the event loop. */
  readonly burstMax?: number;
}

/** Has each client make one call after the other. Returns the milliseconds of each call that succeeded. */
export async function callInLoops(
  call: (client: number) => Promise<unknown>,
  { clients, ms, isLocal = false, onFailure = rethrow }: Loops,
): Promise<number[]> {
  const times: number[] = [];
  const startMs = performance.now();
  const client = async (_: unknown, number: number): Promise<void> => {
    let yieldedMs = startMs;
    for (let nowMs = startMs; nowMs < startMs + ms; nowMs = performance.now()) {
      try {
        await call(number);
        times.push(performance.now() - nowMs);
      } catch (error) {
        onFailure(error);
        // Calls that fail at once must not starve the event loop.
        await setImmediate();
      }
      // A member on this thread must go on sending its heartbeats.
      if (isLocal && nowMs - yieldedMs > 20) yieldedMs = await setImmediate(nowMs);
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
  return times;
}

/** Starts calls without waiting for answers. Returns the milliseconds of each call that succeeded. */
export async function callAtRate(
  call: () => Promise<unknown>,
  {
    perSecond,
    isOver,
    tickMs = 1000 / perSecond,
    burstMax = Infinity,
    onFailure = rethrow,
  }: Pacing,
): Promise<number[]> {
  const times: number[] = [];
  // There is a promise for each tick and not for each call, since millions of them would fill the memory.
  const bursts: Promise<void>[] = [];
  const timed = (): Promise<unknown> => {
    const calledMs = performance.now();
    return call().then(() => times.push(performance.now() - calledMs), onFailure);
  };
  const startMs = performance.now();
  let [passedMs, startedCount] = [0, 0];
  do {
    const dueCount = Math.floor((passedMs * perSecond) / 1000) + 1 - startedCount;
    const length = Math.min(dueCount, burstMax);
    startedCount += length;
    bursts.push(Promise.all(Array.from({ length }, timed)).then(() => {}));
    await delay(tickMs);
    passedMs = performance.now() - startMs;
  } while (!isOver(passedMs));
  await Promise.all(bursts);
  return times;
}

/** Blocks this thread for 200 ms in every 500, without using a core, until `ms` have passed. */
export async function blockRepeatedly(ms: number): Promise<void> {
  const sleeper = new Int32Array(new SharedArrayBuffer(4));
  for (let passedMs = 0; passedMs < ms; passedMs += 500) {
    await delay(300);
    Atomics.wait(sleeper, 0, 0, 200);
  }
}

function rethrow(error: unknown): never {
  throw error;
}
