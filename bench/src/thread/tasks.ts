import type { MemberStore } from "quorate";
import { at } from "@quorate/scripts/at";
import { callAtRate, callInLoops } from "../calling.ts";
import { Samples } from "../samples.ts";
import type { Task } from "../task-process.ts";
import { type Call, calls } from "./calls.ts";

/** The names of the tasks that `threadTasks` returns. */
export type ThreadTask = "role" | "call" | "pace" | "resident";

/** The tasks of an instance whose thread is compared with the caller's. Times are in milliseconds. */
export function threadTasks(store: MemberStore): Record<ThreadTask, Task> {
  return {
    /** Whether it leads, and the number of voters, once it has caught up with a leader. */
    async role() {
      await store.get("ready", { timeoutMs: 60_000 });
      const { role, voters } = store.replica.status();
      return [Number(role === "leader"), voters.length];
    },
    call: (place = 0, clients = 1, ms = 0) => keepCalling(store, at(calls, place), clients, ms),
    pace: (perSecond = 0, ms = 0) =>
      callAtRate(() => store.increment("paced"), {
        perSecond,
        isOver: (passedMs) => passedMs >= ms,
      }),
    resident: async () => [process.memoryUsage.rss()],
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
