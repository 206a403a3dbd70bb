import { type NodeId, punctuated } from "@quorate/core";
import type { FileTrouble } from "../api/file-watch.ts";
import type { Finding } from "../api/finding.ts";
import type { ReplicaStatus } from "../api/status.ts";

/** Which files of the log are not where they should be, and what the node does about it. */
export function explainFiles({ id, fileTrouble }: ReplicaStatus): readonly Finding[] {
  if (fileTrouble === undefined) return [];
  if (fileTrouble.isDeleted) return [deleted(id, fileTrouble)];
  return [fileTrouble.isMended === true ? mended(id, fileTrouble) : missing(id, fileTrouble)];
}

/** What to do about a node that has failed because its log was deleted. */
export function remedyForDeleted(id: NodeId, { savedPath }: FileTrouble): string {
  const replace = `replace node ${id} with a new member`;
  return savedPath === undefined
    ? `If the rest of the group works, ${replace}. Otherwise restore a backup.`
    : `Copy that file to a safe place. If the rest of the group works, ${replace}. Otherwise restore the ` +
        "file with quorate snapshot restore.";
}

function mended(id: NodeId, { name }: FileTrouble): Finding {
  return {
    code: "log_files_missing",
    severity: "warning",
    message: `The file ${name} of the log of node ${id} was deleted. The node relies on a snapshot in its place, and goes on.`,
    remedy:
      "Find what deletes files in the data directory, such as a cleaner of old files, and stop it.",
    subject: "mended",
  };
}

function missing(id: NodeId, { name, count, savesNothing }: FileTrouble): Finding {
  const save =
    savesNothing === true
      ? `copy the data with local reads before node ${id} stops`
      : `close node ${id}, which then saves its state in a file. Do not kill its process`;
  const files = count === 1 ? `the file ${name}` : `${count} files, such as ${name},`;
  return {
    code: "log_files_missing",
    severity: "warning",
    message: `Node ${id} cannot find ${files} of its log in its data directory. It may not be able to start again.`,
    remedy: `If the directory or its files were moved, move them back. If they were deleted, ${save}.`,
    subject: "not found",
  };
}

function deleted(id: NodeId, { name, saveFailure, savesNothing }: FileTrouble): Finding {
  const what = `The file ${name} of the log of node ${id} was deleted or moved, so the node neither votes nor takes writes.`;
  const keep = "Do not end its process, which may have the last copy of the data.";
  if (savesNothing === true) {
    return {
      code: "log_files_missing",
      severity: "error",
      message: `${what} It saves nothing, since its state machine has no snapshots in memory. It stops only if a majority has the data.`,
      remedy: `${keep} Copy the data with local reads, and then close the node.`,
      subject: "deleted",
    };
  }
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
