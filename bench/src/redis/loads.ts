import { setTimeout as delay } from "node:timers/promises";
import { at } from "@quorate/scripts/at";
import { blockRepeatedly, callAtRate, callInLoops } from "../calling.ts";
import { reasonOf } from "../peers/peer-figures.ts";
import { Samples } from "../samples.ts";
import type { Task } from "../task-process.ts";
import { type Limiter, type LimiterName, serveTask } from "./limited-server.ts";

/** What an application asks of Quorate, or of Redis in its place. */
export interface Service {
  rateLimit(key: string, limit: number, windowMs: number): Promise<unknown>;
  /** Takes a lock that is free, and releases it. */
  lock(key: string): Promise<unknown>;
  put(key: string, value: object, ttlMs?: number): Promise<unknown>;
  get(key: string): Promise<unknown>;
  /** The number of keys that begin with `prefix`. */
  count(prefix: string): Promise<number>;
  /** The ways in which an HTTP server can limit its requests. */
  readonly limiters: Partial<Record<LimiterName, Limiter>>;
}

/** The calls that are measured. A task is given the place of a call in this list. */
export const callNames = ["limit", "visitor", "lock", "put", "get"] as const;

/** The name of a call that is measured. */
export type CallName = (typeof callNames)[number];

/** The names of the tasks that `loadTasks` returns. */
export type LoadTask = "prepare" | "loop" | "paced" | "block" | "settle" | "serve";

const value = { text: "x".repeat(200) };
const keyCount = 10_000;

/**
 * The tasks of an instance, which are the same for every service. `loop` and `paced` answer with the numbers
 * of calls that succeeded and that failed, and the median and the 99th percentile of the former, in ms.
 */
export function loadTasks(service: Service): Record<LoadTask, Task> {
  const { pid } = process;
  let number = 0;
  // The step is a prime, so each instance goes through all keys, from a start of its own.
  const key = (): string => `k/${(number++ * 7919 + pid) % keyCount}`;
  const calls: Record<CallName, () => Promise<unknown>> = {
    limit: () => service.rateLimit(key(), 1e6, 60_000),
    visitor: () => service.rateLimit(`v/${pid}/${number++}`, 100, 1000),
    lock: () => service.lock(`l/${pid}${key()}`),
    put: () => service.put(`c/${key()}`, value, 60_000),
    get: () => service.get(`r/${key()}`),
  };
  const callAt = (place: number): (() => Promise<unknown>) => calls[at(callNames, place)];
  return {
    /** Puts the keys that are read. */
    async prepare() {
      for (let count = 0; count < keyCount; count += 250) {
        await Promise.all(Array.from({ length: 250 }, () => service.put(`r/${key()}`, value)));
      }
      return [];
    },
    serve: serveTask(service.limiters),
    loop: (place = 0, clients = 1, ms = 0) =>
      summarize((onFailure) => callInLoops(callAt(place), { clients, ms, onFailure })),
    paced: (place = 0, perSecond = 0, ms = 0) =>
      summarize((onFailure) =>
        callAtRate(callAt(place), {
          perSecond,
          isOver: (passedMs) => passedMs >= ms,
          tickMs: 1,
          onFailure,
        }),
      ),
    block: (ms = 0) => blockRepeatedly(ms).then(() => []),
    /** Waits until the windows of all visitors are gone, so that they cost the next turn nothing. */
    async settle() {
      while ((await service.count("v/")) > 0) await delay(200);
      return [];
    },
  };
}

/** Runs `load`, prints its first failure, and answers as the task `loop` does. */
export async function summarize(
  load: (onFailure: (error: unknown) => void) => Promise<number[]>,
): Promise<number[]> {
  let failedCount = 0;
  const times = new Samples(
    await load((error) => {
      if (failedCount++ === 0) console.error(`a call has failed: ${reasonOf(error)}`);
    }),
  );
  return [times.count, failedCount, times.median, times.percentile(99)];
}

/** What an instance has answered about a load. Its times are NaN if no call has succeeded. */
export interface Summary {
  readonly count: number;
  readonly failedCount: number;
  readonly medianMs: number;
  readonly p99Ms: number;
}

/** Reads an answer of `summarize`. */
export function summaryOf([count = 0, failedCount = 0, ...times]: readonly number[]): Summary {
  // A message carries NaN as null.
  const [medianMs = Number.NaN, p99Ms = Number.NaN] = count === 0 ? [] : times;
  return { count, failedCount, medianMs, p99Ms };
}
