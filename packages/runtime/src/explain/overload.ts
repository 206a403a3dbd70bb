import { wordsFor } from "../admission/bottleneck-words.ts";
import type { Finding } from "../api/finding.ts";
import type { ReplicaStatus } from "../api/status.ts";
import { span } from "./words.ts";

/**
 * What limits a group that makes progress, but gets more commands than it can take. Calls whose timeouts
 * are too short even for an idle group do not count as an overload.
 */
export function explainOverload({
  id,
  overload,
  strain,
  electionTimeoutMs,
}: ReplicaStatus): readonly Finding[] {
  const isStalled = Math.max(strain.commitStalledMs, strain.applyStalledMs) > electionTimeoutMs;
  if (overload === undefined || isStalled) return [];
  const isPool = overload.bottleneck === "disk" && strain.poolWaitMs !== undefined;
  const [name, remedy] = isPool
    ? ["the thread pool", "raise UV_THREADPOOL_SIZE"]
    : wordsFor(overload.bottleneck);
  return [
    {
      code: "overloaded",
      severity: "warning",
      message:
        `Commands have been arriving faster at node ${id} than the group completes them for ` +
        `${span(overload.forMs)}, and the bottleneck is ${name}. They wait, and fail as busy if ` +
        "their time runs out.",
      remedy: `Write less at a time, or ${remedy}.`,
    },
  ];
}
