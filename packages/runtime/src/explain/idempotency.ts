import type { Finding } from "../api/finding.ts";
import type { ReplicaStatus } from "../api/status.ts";
import { mebibytes, span } from "./words.ts";

const hourMs = 3_600_000;

/** Whether idempotency keys are forgotten within an hour, for lack of space. */
export function explainIdempotency({
  id,
  keyTable,
}: Pick<ReplicaStatus, "id" | "keyTable">): readonly Finding[] {
  if (keyTable === undefined || keyTable.oldestMs >= hourMs) return [];
  const { count, bytes, oldestMs } = keyTable;
  return [
    {
      code: "idempotency_keys_short_lived",
      severity: "warning",
      message:
        `The group of node ${id} has little space left for idempotency keys: ${count} keys and sessions, ` +
        `with ${mebibytes(bytes)} of results, were used in the last ${span(oldestMs)}. At this rate, a key ` +
        "is forgotten within an hour, and a later retry is applied again. New keys are refused as busy " +
        "rather than displace one of the last minute.",
      remedy:
        "Give an idempotency key only to writes that you may have to repeat yourself. If a retry can " +
        "come later, store the id of the request with your data, and check it in the same write.",
    },
  ];
}
