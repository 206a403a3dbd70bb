import type { Finding } from "../api/finding.ts";
import type { ReplicaStatus } from "../api/status.ts";
import { span } from "./words.ts";

/** What to do if other work fills the thread pool on which a replica writes its log. */
export const poolRemedy: string =
  "Run fewer password hashes, compressions and file operations at a time, or start the process with a " +
  "UV_THREADPOOL_SIZE above their number.";

/** That the log waits for the thread pool, if it does. This takes the place of findings about a slow disk. */
export function explainThreadPool({ id, strain }: ReplicaStatus): Finding | undefined {
  const { poolWaitMs, diskIsStuck } = strain;
  if (poolWaitMs === undefined) return undefined;
  return {
    code: "thread_pool_full",
    severity: diskIsStuck ? "error" : "warning",
    message:
      `A write to the log of node ${id} has waited ${span(poolWaitMs)} before it could begin, because ` +
      "other work of its process fills the thread pool of Node.js.",
    remedy: poolRemedy,
  };
}
