import type { Finding } from "../api/finding.ts";
import type { ReplicaStatus } from "../api/status.ts";
import { counted, mebibytes, nodes, span } from "./words.ts";

/** A restart of a voter takes less than this many milliseconds, and needs no finding. */
const graceMs = 30_000;

/** For how long a refused command counts as recent, in milliseconds. */
const recentMs = 5000;

/** What the leader knows to be wrong with the witness of its group. */
export function explainWitness({ id: leader, witnessTrouble }: ReplicaStatus): readonly Finding[] {
  if (witnessTrouble === undefined) return [];
  const { id, refusal, growth } = witnessTrouble;
  if (refusal !== undefined) {
    const message = `Node ${leader} gives no entries to node ${id}: ${refusal}.`;
    const remedy = `Remove the cause, or remove node ${id} from the group.`;
    return [{ code: "witness_refused", severity: "warning", message, remedy, peers: [id] }];
  }
  if (growth === undefined) return [];
  const { lacking, forMs, entryCount, bytesPerMs, roomBytes, refusedAgoMs = Infinity } = growth;
  const isRefusing = refusedAgoMs < recentMs;
  if (!isRefusing && (forMs < graceMs || entryCount === 0)) return [];
  const kept =
    `Node ${id}, the witness, keeps all entries that ${nodes(lacking)} would need: ` +
    `${counted(entryCount, "more entry", "more entries")} in the last ${span(forMs)}.`;
  const outlook = isRefusing
    ? ` Its disk is nearly full, so node ${leader} refuses commands.`
    : outlookOf(roomBytes, bytesPerMs);
  return [
    {
      code: "witness_log_grows",
      severity: isRefusing ? "error" : "warning",
      message: kept + outlook,
      remedy: `Bring ${nodes(lacking)} back, or replace or remove what is lost for good.`,
      peers: [id],
    },
  ];
}

function outlookOf(roomBytes: number | undefined, bytesPerMs: number): string {
  if (roomBytes === undefined || roomBytes === Number.MAX_SAFE_INTEGER) return "";
  // A witness offers half of its free space at a time.
  const freeBytes = 2 * roomBytes;
  const lasts = bytesPerMs > 0 ? `, which last ${span(freeBytes / bytesPerMs)} at this rate` : "";
  return ` Its disk has ${mebibytes(freeBytes)} left${lasts}.`;
}
