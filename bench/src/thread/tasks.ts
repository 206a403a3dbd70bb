import { existsSync, readFileSync } from "node:fs";
import { setTimeout as delay, setImmediate } from "node:timers/promises";
import type { MemberStore } from "@quorate/app";
import { at } from "@quorate/core";
import { Samples } from "../samples.ts";
import type { Task } from "../store/tasks.ts";
import { type Call, calls } from "./calls.ts";

/** The names of the tasks that `threadTasks` returns. */
export type ThreadTask = "role" | "call" | "pace" | "block" | "job" | "resident" | "busy" | "exit";

/** The tasks of an instance whose thread is compared with the caller's. Times are in milliseconds. */
export function threadTasks(store: MemberStore): Record<ThreadTask, Task> {
  return {
    /** Whether it leads, the term, and the number of voters, once it has caught up with a leader. */
    async role() {
      await store.get("ready", { timeoutMs: 60_000 });
      const { role, term, voters } = store.replica.status();
      return [Number(role === "leader"), term, voters.length];
    },
    call: (place = 0, clients = 1, ms = 0) => keepCalling(store, at(calls, place), clients, ms),
    pace: (perSecond = 0, ms = 0) => pace(store, perSecond, ms),
    /** Blocks for 200 ms in every 500, without using a core. */
    async block(ms = 0) {
      const sleeper = new Int32Array(new SharedArrayBuffer(4));
      for (let passedMs = 0; passedMs < ms; passedMs += 500) {
        await delay(300);
        Atomics.wait(sleeper, 0, 0, 200);
      }
      return [];
    },
    job: (slotMs = 0, ms = 0) => runJob(store, new Date(slotMs), ms),
    resident: async () => [process.memoryUsage.rss()],
    /** The processor time so far of this thread and of the whole process, and the time. */
    async busy() {
      const { user, system } = process.cpuUsage();
      return [mainThreadMs(), (user + system) / 1000, performance.now()];
    },
    // oxlint-disable-next-line unicorn/no-process-exit -- this call is what is measured
    exit: () => process.exit(),
  };
}

/** Has each client make one call after the other. Returns the median time, and the calls a second. */
async function keepCalling(
  store: MemberStore,
  { make, isLocal = false }: Call,
  clients: number,
  ms: number,
): Promise<number[]> {
  const times: number[] = [];
  const startMs = performance.now();
  const client = async (_: unknown, number: number): Promise<void> => {
    const key = `clients/${number}`;
    let turnMs = startMs;
    for (let nowMs = startMs; nowMs < startMs + ms; nowMs = performance.now()) {
      await make(store, key);
      times.push(performance.now() - nowMs);
      // A member on this thread must go on sending its heartbeats.
      if (isLocal && nowMs - turnMs > 20) turnMs = await setImmediate(nowMs);
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
  const rate = (1000 * times.length) / (performance.now() - startMs);
  return [new Samples(times).median, rate];
}

/** Starts calls at a fixed rate, so that a stall delays all that fall into it. Returns the time of each. */
async function pace(store: MemberStore, perSecond: number, ms: number): Promise<number[]> {
  const times: Promise<number>[] = [];
  const timed = async (): Promise<number> => {
    const calledMs = performance.now();
    await store.increment("paced");
    return performance.now() - calledMs;
  };
  const startMs = performance.now();
  for (let passedMs = 0; passedMs < ms; passedMs = performance.now() - startMs) {
    while (times.length <= (passedMs * perSecond) / 1000) times.push(timed());
    await delay(1000 / perSecond);
  }
  return Promise.all(times);
}

/** Runs a job at `slot` that only this instance has, and that computes for `ms`. */
function runJob(store: MemberStore, slot: Date, ms: number): Promise<number[]> {
  const cron = `${slot.getUTCSeconds()} ${slot.getUTCMinutes()} * * * *`;
  return new Promise((resolve) => {
    const compute = (): void => {
      for (const endMs = performance.now() + ms; performance.now() < endMs;);
      resolve([]);
    };
    // With the default, a run that blocks for so long could count as lost.
    store.schedule(cron, `compute ${process.pid}`, compute, { ttlMs: 6 * ms });
  });
}

/** The processor time of the main thread so far or, without Linux, the time its event loop was active. */
function mainThreadMs(): number {
  const path = `/proc/self/task/${process.pid}/schedstat`;
  if (!existsSync(path)) return performance.eventLoopUtilization().active;
  return Number.parseInt(readFileSync(path, "utf8"), 10) / 1e6;
}
