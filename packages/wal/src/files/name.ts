import { isSafe } from "@quorate/core";

/** What a file holds. */
export type FileKind = "wal" | "snap";

/** The parts of the name of one of the log's files. */
export interface ParsedName {
  readonly kind: FileKind;
  /** Numbers the files of one kind, from 1. */
  readonly sequence: number;
  /** Whether the file is still being written. */
  readonly isTemporary: boolean;
}

/** How the names of snapshots end. Jest takes a file that ends in `.snap` for one of its own, and deletes it. */
export const snapshotEnding = ".qsnap";

/** Whether `name` ends like that of a snapshot. Backup targets, and releases up to 0.10.0, use `.snap`. */
export function hasSnapshotEnding(name: string): boolean {
  return /\.q?snap$/.test(name);
}

/** The name of file `sequence` of `kind`: its number as 16 hexadecimal digits. */
export function fileName(kind: FileKind, sequence: number): string {
  return sequence.toString(16).padStart(16, "0") + (kind === "wal" ? ".wal" : snapshotEnding);
}

/** The name under which file `name` is written until it is complete. */
export function temporaryName(name: string): string {
  return `${name}.tmp`;
}

/** The parts of `name`; undefined if it is not one of the log's files. */
export function parseFileName(name: string): ParsedName | undefined {
  const match = /^([0-9a-f]{16})\.(wal|q?snap)(\.tmp)?$/.exec(name);
  const sequence = Number.parseInt(match?.[1] ?? "", 16);
  if (match === null || !isSafe(sequence) || sequence === 0) return undefined;
  const kind = match[2] === "wal" ? "wal" : "snap";
  return { kind, sequence, isTemporary: match[3] !== undefined };
}
