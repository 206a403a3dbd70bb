import { existsSync, readFileSync } from "node:fs";
import type { MemberStore } from "@quorate/app";
import { at } from "@quorate/core";
import { callAtRate, callInLoops } from "../calling.ts";
import { Samples } from "../samples.ts";
import type { Task } from "../store/tasks.ts";
import { type Call, calls } from "./calls.ts";

/** The names of the tasks that `threadTasks` returns. */
export type ThreadTask = "role" | "call" | "pace" | "job" | "resident" | "busy" | "exit";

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
    pace: (perSecond = 0, ms = 0) =>
      callAtRate(() => store.increment("paced"), {
        perSecond,
        isOver: (passedMs) => passedMs >= ms,
      }),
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
  const keys = Array.from({ length: clients }, (_, number) => `clients/${number}`);
  const startMs = performance.now();
  const times = await callInLoops((client) => make(store, at(keys, client)), {
    clients,
    ms,
    isLocal,
  });
  const rate = (1000 * times.length) / (performance.now() - startMs);
  return [new Samples(times).median, rate];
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
