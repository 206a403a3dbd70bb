import { performance } from "node:perf_hooks";
import type { Entry, Replica, StateMachine } from "quorate";
import type { Command, LoadResult } from "./replica-protocol.ts";
import { Samples } from "./samples.ts";

/** A replica of `counter`. */
export type Counted = Replica<undefined, number>;

const nothing = new Uint8Array(0);

/** Counts commands: applying them costs almost nothing, so that the measurement shows the library. */
export function counter(keepsLog: boolean): StateMachine<undefined, number> {
  let count = 0;
  return {
    apply(entries: readonly Entry[]): Uint8Array[] {
      count += entries.length;
      return entries.map(() => nothing);
    },
    query: () => count,
    snapshots: keepsLog
      ? undefined
      : {
          kind: "memory",
          save: () => [Buffer.from(String(count))],
          async restore(chunks) {
            let text = "";
            for await (const chunk of chunks) text += Buffer.from(chunk).toString();
            count = Number(text);
          },
        },
  };
}

/** Keeps `clients` proposals in progress until `writes` are made, or `seconds` are over. */
export async function load(
  replica: Counted,
  command: Command & { kind: "load" },
  isOver: () => boolean = () => false,
): Promise<LoadResult> {
  const data = new Uint8Array(command.bytes).fill(7);
  const times: number[] = [];
  const start = performance.now();
  const end = start + command.seconds * 1000;
  let left = command.writes;
  const client = async (): Promise<void> => {
    // The clock is read twice for a write, as by the clients of the other systems.
    for (let began = performance.now(); left > 0 && began < end; began = performance.now()) {
      if (isOver()) return;
      left -= 1;
      await replica.propose(data, { timeoutMs: 60_000 });
      times.push(performance.now() - began);
    }
  };
  await Promise.all(Array.from({ length: command.clients }, client));
  const seconds = (performance.now() - start) / 1000;
  const samples = new Samples(times);
  const { median } = samples;
  return { writes: times.length, seconds, medianMs: median, p99Ms: samples.percentile(99) };
}
