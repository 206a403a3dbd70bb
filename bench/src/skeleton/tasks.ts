import { at } from "@quorate/core";
import { Samples } from "../samples.ts";
import type { Task } from "../store/tasks.ts";
import { followSkeleton, leadSkeleton, type Propose } from "./skeleton.ts";

/** Proposes for `ms`, or `count` times. Answers with the rate, or for one client the median time. */
export function loadTask(propose: Propose): Task {
  return async (clients = 1, bytes = 0, ms = 0, count = Infinity) => {
    const command = new Uint8Array(bytes).fill(7);
    const times: number[] = [];
    const startMs = performance.now();
    let done = 0;
    const client = async (): Promise<void> => {
      for (let lastMs = startMs; lastMs - startMs < ms && done < count; done++) {
        await propose(command);
        const nowMs = performance.now();
        if (clients === 1) times.push(nowMs - lastMs);
        lastMs = nowMs;
      }
    };
    await Promise.all(Array.from({ length: clients }, client));
    return [
      clients === 1 ? new Samples(times).median : (1000 * done) / (performance.now() - startMs),
    ];
  };
}

/** Like `loadTask`, but answers with how many commands were done in each half second. */
export function wavesTask(propose: Propose): Task {
  return async (clients = 1, bytes = 0, ms = 0) => {
    const counts = Array.from({ length: Math.floor(ms / 500) }, () => 0);
    const startMs = performance.now();
    const counted: Propose = async (command) => {
      await propose(command);
      const place = Math.floor((performance.now() - startMs) / 500);
      if (place < counts.length) counts[place] = at(counts, place) + 1;
    };
    await loadTask(counted)(clients, bytes, ms);
    return counts;
  };
}

/** The tasks of process `id` of a skeleton. The first leads, and is started after the others listen. */
export async function skeletonTasks(
  id: number,
  dir: string,
  addresses: readonly string[],
): Promise<Record<string, Task>> {
  const ports = addresses.map((address) => Number(address.split(":")[1]));
  if (id === 1) {
    const propose = leadSkeleton(dir, ports.slice(1));
    return { load: loadTask(propose), waves: wavesTask(propose) };
  }
  await followSkeleton(dir, at(ports, id - 1));
  return { listens: () => Promise.resolve([]) };
}
