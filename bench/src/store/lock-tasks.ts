import { once } from "node:events";
import { type Lock, type MemberStore, storeOver } from "@quorate/app";
import { Samples } from "../samples.ts";
import type { Task } from "./tasks.ts";

/** The tasks of a member that takes locks. Times are medians, in milliseconds. */
export function lockTasks(store: MemberStore): Record<string, Task> {
  let leading: Promise<number[]> = Promise.resolve([]);
  let resign = new AbortController();
  let held: Lock | undefined;
  return {
    put: (count = 0) => timed(count, () => store.put("lone", 1)),
    lock: (count = 0) => timed(count, async () => (await store.lock("lone")).release()),
    handOver: (count = 0, waiters = 0) => handOver(store, count, waiters),
    campaign: async () => {
      resign = new AbortController();
      leading = new Promise((resolve) => {
        const work = ({ signal }: { signal: AbortSignal }): Promise<unknown> => {
          resolve([]);
          return once(signal, "abort");
        };
        void store.lead("bench", work, { signal: resign.signal });
      });
      return [];
    },
    leading: () => leading,
    resign: async () => {
      resign.abort();
      return [];
    },
    hold: async () => {
      held = await store.lock("paused", { ttlMs: 800 });
      return [];
    },
    pause: async (ms = 0) => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
      return [Number(held?.signal.aborted === false)];
    },
  };
}

async function timed(count: number, step: () => Promise<unknown>): Promise<number[]> {
  const times: number[] = [];
  while (times.length < count) {
    const startMs = performance.now();
    await step();
    times.push(performance.now() - startMs);
  }
  return [new Samples(times).median];
}

/** From a release until the next one holds. Each waiter has its own store, lease and watch. */
async function handOver(store: MemberStore, count: number, waiters: number): Promise<number[]> {
  const name = `queue-${performance.now()}`;
  const ending = new AbortController();
  const options = { ttlMs: 600_000, timeoutMs: 600_000, signal: ending.signal };
  const queue: Promise<void>[] = [];
  const times: number[] = [];
  // Calls that are made together may reach the group in any order.
  let onHeld: ((lock: Lock) => void) | undefined;
  const wait = async (): Promise<void> => {
    const next = await storeOver(store.raw).lock(name, options);
    onHeld?.(next);
  };
  const held = (): Promise<Lock> => new Promise((resolve) => void (onHeld = resolve));
  let lock = await store.lock(name);
  while (times.length < count) {
    while (queue.length < waiters + times.length) queue.push(wait());
    while ((await store.count(`_quorate/locks/${name}/`)) <= waiters);
    do await store.get("lone");
    while (store.status().watchCount < waiters);
    const startMs = performance.now();
    [lock] = await Promise.all([held(), lock.release()]);
    times.push(performance.now() - startMs);
  }
  ending.abort();
  await Promise.allSettled([...queue, lock.release()]);
  return [new Samples(times).median];
}
