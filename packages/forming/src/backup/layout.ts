// The files of a backup target: their names, and the bytes of a claim. See packages/forming/FORMAT.md.
import { type LogIndex, RaftError } from "@quorate/core";
import { hasSnapshotEnding } from "@quorate/wal";
import {
  decodeJson,
  decodeUtf8,
  encodeUtf8,
  flag,
  integerFrom,
  listOf,
  objectOf,
  optional,
  type Shape,
  text,
  textMatching,
  whole,
} from "@quorate/wire";
import type { TakeoverRights } from "../rules/lease.ts";
import type { ClaimId } from "../rules/claim-history.ts";
import type { ListedFile } from "./target.ts";

/** Says which group may write to the target. Of all claims, the one with the highest number counts. */
export interface Claim {
  readonly clusterId: string;
  /** The names by which the group's service is discovered. */
  readonly names: readonly string[];
  readonly origin: string;
  /** The origins of the groups that had the target before, the latest last. */
  readonly replaced: readonly string[];
  /** Which claims of those groups were taken over. Versions up to 0.5.0 leave this out. */
  readonly taken?: readonly ClaimId[] | undefined;
  /** The highest index at which this group has begun a backup. */
  readonly index: LogIndex;
  /** The wall-clock time at which the claim was written. */
  readonly writtenAt: number;
  /** The duration of the group's lease, in milliseconds. It is 0 if the group has released the claim. */
  readonly holdMs: number;
  /** Whether the target has had a backup. It is then not taken for a new one if it has none. */
  readonly hasBackups: boolean;
  /** Who may take the claim over. Version 0.4.0 writes neither this field nor the following. */
  readonly lease?: TakeoverRights | undefined;
  /** The state of an earlier group from which this one has begun. */
  readonly source?: SavedState | undefined;
  /** For each of these numbers, the newest backup up to it is never pruned. */
  readonly kept?: readonly number[] | undefined;
}

/** The state of the group `origin` up to the entry at `index`. */
export interface SavedState {
  readonly origin: string;
  readonly index: LogIndex;
}

/** A file that has the number of a claim in its name. */
export interface NumberedFile extends ListedFile {
  readonly number: number;
}

/** What the name of a backup says. `number` is that of the claim with which the backup began. */
export interface BackupName {
  readonly number: number;
  /** The wall-clock time at which the state was taken. */
  readonly savedAt: number;
  readonly origin: string;
  readonly index: LogIndex;
  /** The format of the state, or 0 if the state has no formats. */
  readonly format: number;
}

/** A backup that a group has saved. */
export type BackupFile = BackupName & ListedFile;

/** The files of a target. In both numbered lists, the newest comes first. */
export interface TargetFiles {
  readonly claims: readonly NumberedFile[];
  readonly backups: readonly BackupFile[];
  /** The snapshots that a person has put there, under any name that ends in `.qsnap` or `.snap`. */
  readonly seeds: readonly ListedFile[];
  /** The states that groups have put aside when they gave way. */
  readonly abandoned: readonly SavedState[];
}

/** The maximum length of a claim, in bytes. */
export const claimBytesMax: number = 64 * 1024;

const layoutVersion = 1;
const claimPattern = /^claim-(\d{12,15})\.json$/;
const backupPattern = /^backup-(\d{12,15})-(\d{1,15})-([0-9a-f]{32})-(\d{1,15})-(\d{1,9})\.snap$/;
const abandonedPattern = /^([0-9a-f]{32})-(\d{1,15})\.snap\.abandoned$/;

/** Returns the name of the claim with `number`. */
export function claimNameOf(number: number): string {
  return `claim-${digitsOf(number)}.json`;
}

/** Returns the name of a backup. */
export function backupNameOf({ number, savedAt, origin, index, format }: BackupName): string {
  return `backup-${digitsOf(number)}-${savedAt}-${origin}-${index}-${format}.snap`;
}

/** Returns the name of a state that is put aside. No version takes such a file for a backup. */
export function abandonedNameOf({ origin, index }: SavedState): string {
  return `${origin}-${index}.snap.abandoned`;
}

/** Sorts the files of a target by their names, and leaves out those that mean nothing. */
export function filesIn(listed: readonly ListedFile[]): TargetFiles {
  const [claims, backups, seeds]: [NumberedFile[], BackupFile[], ListedFile[]] = [[], [], []];
  const abandoned: SavedState[] = [];
  for (const file of listed) {
    const [, from, index] = abandonedPattern.exec(file.name) ?? [];
    const [, claim] = claimPattern.exec(file.name) ?? [];
    const backup = parseBackupName(file.name);
    if (claim !== undefined) claims.push({ number: Number(claim), ...file });
    else if (backup !== undefined) backups.push({ ...backup, ...file });
    else if (hasSnapshotEnding(file.name)) seeds.push(file);
    else if (from !== undefined) abandoned.push({ origin: from, index: Number(index) });
  }
  const newestFirst = (a: NumberedFile, b: NumberedFile): number => b.number - a.number;
  return {
    claims: claims.toSorted(newestFirst),
    backups: backups.toSorted(newestFirst),
    seeds,
    abandoned,
  };
}

/** Returns the highest number that any file has, or 0 in a new target. */
export function lastNumberIn({ claims, backups }: TargetFiles): number {
  return Math.max(claims[0]?.number ?? 0, backups[0]?.number ?? 0);
}

/** Encodes a claim as a line of JSON. */
export function encodeClaim(claim: Claim): Uint8Array {
  return encodeUtf8(`${JSON.stringify({ version: layoutVersion, ...claim })}\n`, Infinity);
}

const origin = textMatching(/^[0-9a-f]{32}$/, "32 hexadecimal digits");
/** The shape of a `ClaimId`. */
export const claimIdShape: Shape<ClaimId> = objectOf<ClaimId>({
  origin: text,
  round: optional(whole),
  number: optional(whole),
});

const versionShape = objectOf<{ version: number }>({ version: integerFrom(1) });
const claimFields = objectOf<Claim>({
  clusterId: text,
  names: listOf(text),
  origin,
  replaced: listOf(origin),
  taken: optional(listOf(claimIdShape)),
  index: whole,
  writtenAt: whole,
  holdMs: whole,
  hasBackups: flag,
  lease: optional(
    objectOf<TakeoverRights>({
      round: whole,
      voters: listOf(objectOf({ id: whole, address: text })),
      voterCount: whole,
      waits: flag,
      isTested: flag,
      mark: optional(objectOf({ id: text, index: whole })),
      closing: optional(objectOf({ id: whole, ended: listOf(whole) })),
    }),
  ),
  source: optional(objectOf({ origin, index: whole })),
  kept: optional(listOf(whole)),
});

const claimShape: Shape<Claim> = (value, name) => {
  const { version } = versionShape(value, name);
  if (version === layoutVersion) return claimFields(value, name);
  throw new RaftError(
    "unsupported_version",
    `the backup target has the layout ${version}, and this version knows only ${layoutVersion}. Deploy a ` +
      "newer one",
  );
};

/** Decodes a claim. Throws `malformed`, or `unsupported_version` if a later version has written it. */
export function decodeClaim(bytes: Uint8Array): Claim {
  if (bytes.length > claimBytesMax) refuse(`it has more than ${claimBytesMax} bytes`);
  return decodeJson(decodeUtf8(bytes), "it", claimShape, refuse);
}

function parseBackupName(name: string): BackupName | undefined {
  const match = backupPattern.exec(name);
  if (match === null) return undefined;
  const [, number, savedAt, from = "", index, format] = match;
  return {
    number: Number(number),
    savedAt: Number(savedAt),
    origin: from,
    index: Number(index),
    format: Number(format),
  };
}

function digitsOf(number: number): string {
  return String(number).padStart(12, "0");
}

function refuse(problem: string): never {
  throw new RaftError("malformed", `a claim in the backup target cannot be read: ${problem}`);
}
