import { setTimeout as delay } from "node:timers/promises";
import type { MemberStore } from "quorate";
import { callAtRate } from "../calling.ts";
import type { Task } from "../task-process.ts";
import { tolerance } from "./limited-server.ts";
import { type LoadTask, loadTasks, summarize } from "./loads.ts";

/** The names of the tasks that `comparedTasks` returns. */
export type ComparedTask = LoadTask | "putUntil" | "drain" | "bystand";

/** The prefix of the keys that expire together. */
const prefix = "expiring/";

/** Like the ids of sessions, these keys are scattered, which costs the store more than consecutive ones. */
const keyOf = (number: number): string =>
  prefix + (Math.imul(number, 0x9e3779b1) >>> 0).toString(36);

/** The tasks of an instance whose store is compared with Redis. Each `endMs` is a time of day. */
export function comparedTasks(store: MemberStore): Record<ComparedTask, Task> {
  const count = (of: string): Promise<number> => store.count(of, { consistency: "local" });
  const drain = async (): Promise<void> => {
    while ((await count(prefix)) > 0) await delay(100);
  };
  return {
    ...loadTasks({
      rateLimit: (key, limit, windowMs) => store.rateLimit(key, { limit, windowMs }),
      lock: (key) => store.withLock(key, () => 0),
      put: (key, value, ttlMs) => store.put(key, value, ttlMs === undefined ? {} : { ttlMs }),
      get: (key) => store.get(key),
      count,
      limiters: {
        exact: (key, limit, windowMs) => store.rateLimit(key, { limit, windowMs }),
        tolerant: (key, limit, windowMs) => store.rateLimit(key, { limit, windowMs, tolerance }),
      },
    }),
    /** Puts the keys with the numbers from `first` to before `last`, all of which expire at `endMs`. */
    putUntil: (first = 0, last = 0, endMs = 0) =>
      summarize(async (onFailure) => {
        const times: number[] = [];
        let next = first;
        const client = async (): Promise<void> => {
          for (let nowMs = Date.now(); next < last && nowMs < endMs; nowMs = Date.now()) {
            const put = store.put(keyOf(next++), 1, { ttlMs: endMs - nowMs });
            await put.then(() => times.push(Date.now() - nowMs), onFailure);
          }
        };
        await Promise.all(Array.from({ length: 256 }, client));
        return times;
      }),
    /** Answers with the time of day at which this member has none of those keys left. */
    drain: () => drain().then(() => [Date.now()]),
    /**
     * Starts 200 increments a second until `endMs` or, without it, until those keys are gone. Answers with
     * the time of day at which that was so, followed by the summary of the increments.
     */
    async bystand(endMs) {
      let overMs = 0;
      const over = endMs === undefined ? drain() : delay(Math.max(0, endMs - Date.now()));
      const pacing = { perSecond: 200, isOver: () => overMs > 0 };
      const [summary] = await Promise.all([
        summarize((onFailure) =>
          callAtRate(() => store.increment("paced"), { onFailure, ...pacing }),
        ),
        over.then(() => (overMs = Date.now())),
      ]);
      return [overMs, ...summary];
    },
  };
}
