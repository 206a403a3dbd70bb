import type { MemoryUse } from "@quorate/runtime";
import type { StoreStatus } from "@quorate/store";
import { type FigureMetric, gauge, lowest } from "./metric.ts";

/** What limits the memory of a member. Only a store knows how much of the heap its state takes. */
interface MemoryFigures {
  readonly memory: MemoryUse;
  readonly heap: StoreStatus["heap"];
}

/** The memory that a member uses, and how much it may. */
export const memoryMetrics: readonly FigureMetric<MemoryFigures>[] = [
  gauge(
    "quorate_memory_bytes",
    "Memory that the state and the log each take.",
    ["what"],
    ({ memory: { stateBytes, logBytes } }) => [
      [stateBytes, "state"],
      [logBytes, "log"],
    ],
  ),
  lowest(
    gauge(
      "quorate_memory_limit_bytes",
      "Memory that the state and the log may take together before writes are refused. It is below the " +
        "configured limit if the JavaScript heap would be full sooner, with more data of the present kind.",
      [],
      (figures) => [limitOf(figures)].filter(Number.isFinite).map((bytes) => [bytes]),
    ),
  ),
];

/** The lowest of the limits, each scaled so that the same share of it is in use as of what it limits. */
function limitOf({ memory, heap }: MemoryFigures): number {
  const { stateBytes, logBytes, bytesMax = Infinity, isExhausted } = memory;
  const usedBytes = stateBytes + logBytes;
  const heapShare = isExhausted ? 1 : heap === undefined ? 0 : heap.bytes / heap.bytesMax;
  return heapShare === 0 ? bytesMax : Math.min(bytesMax, Math.floor(usedBytes / heapShare));
}
