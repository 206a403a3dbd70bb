import { constants, PerformanceObserver } from "node:perf_hooks";
import type * as Quorate from "quorate";
import type { Command, Reply, ReplicaConfig } from "./replica-protocol.ts";
import { type Counted, counter, load } from "./workload.ts";

/** How to set up a replica of any build. Its process loads no other build than `library`. */
export interface LibraryConfig extends Omit<ReplicaConfig, "settings" | "isCounted"> {
  readonly library: string;
  readonly keepsCommands: boolean;
  /** The size of the objects that stand for an application's heap. */
  readonly liveBytes: number;
}

const live: object[] = [];
let fullCount = 0;

function fillHeap(bytes: number): void {
  const usedBytes = (): number => {
    globalThis.gc?.();
    return process.memoryUsage().heapUsed;
  };
  const grow = (): number =>
    live.push(Array.from({ length: 20_000 }, (_, id) => ({ id, name: `user ${id}`, tags: [id] })));
  grow();
  const before = usedBytes();
  grow();
  const count = Math.round(bytes / (usedBytes() - before));
  while (live.length < count) grow();
}

function countCollections(): void {
  new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const detail: unknown = Reflect.get(entry, "detail");
      const isKnown = typeof detail === "object" && detail !== null && "kind" in detail;
      if (isKnown && detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR) fullCount += 1;
    }
  }).observe({ entryTypes: ["gc"] });
}

async function handle(replica: Counted, command: Command): Promise<Reply> {
  if (command.kind === "load") return { kind: "load", result: await load(replica, command) };
  if (command.kind === "collections") return { kind: "collections", fullCount };
  const { role, appliedIndex, commitIndex, leader } = replica.status();
  return { kind: "status", role, appliedIndex, commitIndex, leader };
}

async function main(config: LibraryConfig): Promise<void> {
  const { library, keepsCommands, liveBytes, ...options } = config;
  if (liveBytes > 0) fillHeap(liveBytes);
  countCollections();
  // oxlint-disable-next-line typescript/no-unsafe-assignment -- every build has this function
  const { startReplica }: typeof Quorate = await import(library);
  const stateMachine = { ...counter(false), keepsCommands };
  const replica = await startReplica({ ...options, insecure: true, stateMachine });
  process.on("message", (command: Command & { id: number }) => {
    handle(replica, command).then(
      (reply) => process.send?.({ ...reply, id: command.id }),
      (error: unknown) => process.send?.({ kind: "failed", reason: String(error), id: command.id }),
    );
  });
  process.send?.({ kind: "started", id: 0 });
}

process.on("disconnect", () => process.exit(0));
process.once("message", (config: LibraryConfig) => void main(config));
