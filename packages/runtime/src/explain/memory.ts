import type { ReplicaStatus } from "../api/status.ts";
import { mebibytes } from "./words.ts";
import type { Finding } from "../api/finding.ts";

/** The share of its memory limit at which a node is reported, and that at which it counts as having reached it. */
const lowShare = 3 / 4;
const reachedShare = 15 / 16;
/** The share that the log stays below while snapshots keep up. */
const logShare = 1 / 4;

/** Whether there is little memory left for the state and the log, or none. */
export function explainMemory({
  id,
  memory: { stateBytes, logBytes, bytesMax = Infinity, isExhausted },
}: Pick<ReplicaStatus, "id" | "memory">): readonly Finding[] {
  const share = (stateBytes + logBytes) / bytesMax;
  if (share < lowShare && !isExhausted) return [];
  const isReached = isExhausted || share >= reachedShare;
  const parts = `its state takes ${mebibytes(stateBytes)} and its log ${mebibytes(logBytes)}`;
  const limit = isExhausted
    ? "and the process is almost out of memory"
    : `and the limit for both is ${mebibytes(bytesMax)}`;
  if (!isExhausted && stateBytes < bytesMax * lowShare && logBytes > bytesMax * logShare) {
    return [
      {
        code: "memory_low",
        severity: "warning",
        message:
          `Node ${id} has little memory left: ${parts}, ${limit}. ` +
          "Writes are slowed until a snapshot lets it compact the log.",
        remedy:
          "If this lasts, check that snapshots are taken and followers keep up, or write more slowly.",
      },
    ];
  }
  return [
    {
      code: "memory_low",
      severity: isReached ? "error" : "warning",
      message:
        `Node ${id} has ${isReached ? "no" : "little"} memory left: ${parts}, ${limit}. ` +
        (isReached
          ? "A leader in this state refuses writes that need more memory. Reads and deletions still work."
          : "At the limit, a leader refuses writes that need more memory."),
      remedy: `Delete what is not needed, or give the nodes more memory.`,
    },
  ];
}
