import type { Finding } from "../api/finding.ts";
import type { ReplicaStatus } from "../api/status.ts";
import { tolerance } from "./peers.ts";
import { span } from "./words.ts";

/** Names a witness that answers its leader, but that the group could not rely on if a member failed now. */
export function explainWitnessBehind(status: ReplicaStatus): readonly Finding[] {
  const { id, behind } = status.witnessTrouble ?? {};
  if (id === undefined || behind === undefined) return [];
  const [problem, remedy] =
    behind.cause === "room"
      ? ["has had too little disk space for the writes", "Give the witness more disk space"]
      : [
          "has taken entries more slowly than they are written",
          "Give the witness a faster link or disk",
        ];
  const message =
    `Node ${id}, the witness, ${problem} for ${span(behind.forMs)}. The members commit without it, and it ` +
    `skips their entries. ${tolerance(status)}`;
  return [
    {
      code: "witness_behind",
      severity: "warning",
      message,
      remedy: `${remedy}, or stop no member until this has passed.`,
      peers: [id],
    },
  ];
}
