import { setImmediate, setTimeout } from "node:timers/promises";
import { assert } from "@quorate/core";
import type { MemberStore, Replica } from "@quorate/app";
import { Samples } from "../samples.ts";

/** What a process can be asked to do. It answers with numbers. */
export type Task = (...given: number[]) => Promise<number[]>;

/** 100 bytes as JSON. */
const value = "v".repeat(98);
const local = { consistency: "local" } as const;

/** A key of 32 bytes. Neighbouring numbers are far apart. */
function keyOf(number: number): string {
  return `benchmarks/store/items/${(Math.imul(number, 0x9e3779b1) >>> 0).toString(16).padStart(9, "0")}`;
}

/** Milliseconds on a clock that all processes of the machine share. */
function sharedMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

/** Makes `count` calls, `clients` at a time. Returns how many were made per second. */
async function rate(count: number, clients: number, call: (number: number) => Promise<unknown>) {
  const startMs = performance.now();
  let next = 0;
  const client = async (): Promise<void> => {
    while (next < count) await call(next++);
  };
  await Promise.all(Array.from({ length: clients }, client));
  return [(1000 * count) / (performance.now() - startMs)];
}

/** How long `work` takes, and the longest time for which no timer could run, both in milliseconds. */
async function timed(work: () => Promise<unknown>): Promise<number[]> {
  const startMs = performance.now();
  let lastMs = startMs;
  let pauseMs = 0;
  const look = (): void => {
    pauseMs = Math.max(pauseMs, performance.now() - lastMs);
    lastMs = performance.now();
  };
  const timer = setInterval(look, 1);
  await work().finally(() => clearInterval(timer));
  look();
  return [lastMs - startMs, pauseMs];
}

async function until(condition: () => boolean): Promise<void> {
  for (const endMs = performance.now() + 600_000; !condition(); await setTimeout(5)) {
    assert(performance.now() < endMs, "it happens within ten minutes");
  }
}

/** The tasks of a replica whose state machine does nothing. Its commands are as long as a key and a value. */
export function bareTasks(replica: Replica<never, unknown>): Record<string, Task> {
  const command = new Uint8Array(132);
  return {
    lead: async () => [await replica.transferLeadership(replica.id, { timeoutMs: 30_000 })],
    write: (count = 0, clients = 1) => rate(count, clients, () => replica.propose(command)),
  };
}

/** The tasks of a member of a store. */
export function storeTasks(store: MemberStore): Record<string, Task> {
  const keys = Array.from({ length: 10_000 }, (_, number) => keyOf(number));
  return {
    ...bareTasks(store.replica),
    ...watchTasks(store),
    ...largeTasks(store),
    write: (count = 0, clients = 1) =>
      rate(count, clients, (number) => store.put(keys[number % keys.length] ?? "", value)),
    putOne: (count = 0, clients = 1) => rate(count, clients, (number) => store.put("put", number)),
    increment: (count = 0, clients = 1) => rate(count, clients, () => store.increment("count")),
    update: (count = 0) =>
      rate(count, count, () => store.update<number>("update", (n = 0) => n + 1)),
    read: (count = 0) =>
      rate(count, 1, (number) => store.get(keys[number % keys.length] ?? "", local)),
  };
}

function watchTasks(store: MemberStore): Record<string, Task> {
  let open: { close(): void }[] = [];
  const delays: number[] = [];
  const follow = async (prefix: string, hear: (sentMs: number) => unknown): Promise<void> => {
    const watch = store.watch<number>(prefix);
    open.push(watch);
    void (async () => {
      for await (const change of watch) if (change.kind === "put") hear(change.value);
    })();
    await watch.ready;
  };
  return {
    /** Watches the keys with the numbers from `first` on, in place of those before. */
    async watch(first = 0, count = 0) {
      for (const watch of open) watch.close();
      open = [];
      return rate(count, 256, (number) => follow(keyOf(first + number), () => {}));
    },
    listen: () => follow("ping", (sentMs) => delays.push(sharedMs() - sentMs)).then(() => []),
    /** Writes with pauses, so that no write tells followers of the one before. Returns the median time. */
    async ping(count = 0) {
      const times: number[] = [];
      for (; times.length < count; await setTimeout(3)) {
        const sentMs = sharedMs();
        await store.put("ping", sentMs);
        times.push(sharedMs() - sentMs);
      }
      return [new Samples(times).median];
    },
    heard: async () => [new Samples(delays.splice(0)).median],
  };
}

function largeTasks(store: MemberStore): Record<string, Task> {
  const longTimeout = { timeoutMs: 600_000 };
  return {
    fill: (count = 0) => rate(count, 1024, (number) => store.put(keyOf(number), value)),
    async heap() {
      globalThis.gc?.();
      await setImmediate();
      return [process.memoryUsage().heapUsed];
    },
    reach: (count = 0) => timed(() => store.count("", { ...longTimeout, atLeast: count })),
    snapshot: () => timed(() => store.replica.snapshot(longTimeout)),
    compact: () => timed(() => store.compact(store.status().revision)),
    list: (count = 0) =>
      timed(async () => {
        for await (const _ of store.list()) count -= 1;
        assert(count === 0, "every key is listed");
      }),
    /** Gives each key a lease of its own. All run out `ttlMs` from now, or at once if that is past. */
    async expire(count = 0, ttlMs = 0) {
      const endMs = performance.now() + ttlMs;
      await rate(count, 1024, async (number) => {
        const lease = (number + 1).toString(16).padStart(16, "0");
        await store.raw.grant(lease, Math.max(1, Math.ceil(endMs - performance.now())));
        await store.raw.write({ kind: "put", key: keyOf(number), value, lease });
      });
      await setTimeout(endMs - performance.now());
      const [, ...pause] = await timed(() => until(() => store.status().keyCount === 0));
      // From when they ran out, even if granting lasted beyond that.
      return [performance.now() - endMs, ...pause];
    },
  };
}
