import { isJoint, type NodeId } from "@quorate/core";
import type { Finding } from "../api/finding.ts";
import type { ReplicaStatus, WitnessTrouble } from "../api/status.ts";
import { counted, mebibytes, nodes, span } from "./words.ts";

/** A restart of a voter takes less than this many milliseconds, and needs no finding. */
const graceMs = 30_000;

/** For how long a refused command counts as recent, in milliseconds. */
const recentMs = 5000;

/** What the leader knows to be wrong with the witness of its group. */
export function explainWitness(status: ReplicaStatus): readonly Finding[] {
  const { id: leader, witnessTrouble } = status;
  if (witnessTrouble === undefined) return [];
  const { id, refusal, growth, blockedSkip } = witnessTrouble;
  if (blockedSkip !== undefined) return cannotSkip(status, id, blockedSkip);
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

function cannotSkip(
  { id: leader, confState, electionTimeoutMs }: ReplicaStatus,
  witness: NodeId,
  { awaited, isCompacted, forMs }: NonNullable<WitnessTrouble["blockedSkip"]>,
): readonly Finding[] {
  if (forMs <= electionTimeoutMs) return [];
  const why = isJoint(confState)
    ? "a change of the voters is unfinished"
    : `node ${leader} cannot rule out an unfinished change of the voters by an earlier leader`;
  const outlook = isCompacted
    ? `Node ${leader} no longer has those entries in its log, so it cannot send them instead.`
    : "Meanwhile the witness is sent those entries, and writes wait until it has them.";
  const otherwise = isCompacted
    ? "If that is impossible, use quorate recover, since no change of members can be committed."
    : "Otherwise wait, and make sure that the disk of the witness has room.";
  return [
    {
      code: "witness_cannot_skip",
      severity: "error",
      message:
        `Node ${leader} needs node ${witness}, the witness, which is far behind. For ${span(forMs)} it has ` +
        `waited for ${nodes(awaited)} to confirm the entries that the witness would skip, since ${why}. ${outlook}`,
      remedy: `Start ${nodes(awaited)} with the old data directory, or bring back a majority of the voters without the witness. ${otherwise}`,
      peers: awaited,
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
