import { type NodeId, punctuated } from "@quorate/core";
import type { FileTrouble } from "../api/file-watch.ts";
import type { Finding } from "../api/finding.ts";
import type { ReplicaStatus } from "../api/status.ts";

/** Which files of the log are not where they should be, and what the node does about it. */
export function explainFiles({ id, fileTrouble }: ReplicaStatus): readonly Finding[] {
  if (fileTrouble === undefined) return [];
  return [fileTrouble.isDeleted ? deleted(id, fileTrouble) : missing(id, fileTrouble)];
}

/** What to do about a node that has failed because its log was deleted. */
export function remedyForDeleted(id: NodeId, { savedPath }: FileTrouble): string {
  const replace = `replace node ${id} with a new member`;
  return savedPath === undefined
    ? `If the rest of the group works, ${replace}. Otherwise restore a backup.`
    : `Copy that file to a safe place. If the rest of the group works, ${replace}. Otherwise restore the ` +
        "file with quorate snapshot restore.";
}

function missing(id: NodeId, { name, count }: FileTrouble): Finding {
  const files = count === 1 ? `the file ${name}` : `${count} files, such as ${name},`;
  return {
    code: "log_files_missing",
    severity: "warning",
    message: `Node ${id} cannot find ${files} of its log in its data directory. It may not be able to start again.`,
    remedy:
      "If the directory or its files were moved, move them back. If they were deleted, save a snapshot " +
      `before node ${id} stops.`,
    subject: "not found",
  };
}

function deleted(id: NodeId, { name, saveFailure }: FileTrouble): Finding {
  const what = `The file ${name} of the log of node ${id} was deleted, so it neither votes nor takes writes.`;
  const keep = "Do not end its process: its memory may have the last copy of the data.";
  if (saveFailure === undefined) {
    const message = `${what} It stops once its state is safe.`;
    return {
      code: "log_files_missing",
      severity: "error",
      message,
      remedy: keep,
      subject: "deleted",
    };
  }
  return {
    code: "log_files_missing",
    severity: "error",
    message: `${what} It cannot save its state, and keeps trying: ${punctuated(saveFailure)}`,
    remedy: `${keep} Create the data directory again, with room for the state, or fix what else this message names.`,
    subject: "not saved",
  };
}
