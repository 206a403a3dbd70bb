import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { LogIndex, NodeId, Term } from "@quorate/core";
import { clusterIdFlaw, decodeJson, integer, objectWith, text as anyText } from "@quorate/wire";
import type { NodeDisk } from "../disk/disk.ts";
import { lineageName } from "../disk/data-names.ts";
import { refusal } from "../disk/new-directory.ts";
import { storageError } from "../system/storage-error.ts";
import { systemCode } from "../system/system-code.ts";

/**
 * The groups that a data directory descends from. A group that has lost its majority continues under a new
 * name, so that no node of the old one can talk to it. The lineage is kept in a file of its own, with one
 * line of JSON per step. It is for people, and for choosing the next name; the log does not depend on it.
 */

/** One recovery: a group that ended, and the one that continues from what was left of it. */
export interface LineageStep {
  /** The group that ended, and the node whose disk was used. */
  readonly fromClusterId: string;
  readonly fromId: NodeId;
  /** The incarnation of the log of node `fromId`, in hexadecimal. */
  readonly fromIncarnation: string;
  /** The name of the group that continues. */
  readonly clusterId: string;
  readonly id: NodeId;
  /** The term of the last entry that was kept. `index` is that entry's index. */
  readonly term: Term;
  readonly index: LogIndex;
  /** The index up to which entries were known to be committed. */
  readonly commitIndex: LogIndex;
  /** The reason that was given for the recovery; empty if there was none. */
  readonly reason: string;
  /** When the recovery happened, in UTC, as an ISO 8601 timestamp. */
  readonly at: string;
}

/** The end of a name that `newClusterId` made. */
const suffix = /-r(\d{1,9})-[0-9a-f]{8}$/;
/** What recoveries and restores have added to the name of a group, one after another; empty if nothing. */
const suffixes = /^(?:(?:-r\d{1,9})?-[0-9a-f]{8})*$/;

/**
 * The recoveries that `directory` descends from, oldest first; empty for a first group. Lines that this
 * program does not understand are left out. Rejects with `storage_failed`.
 */
export async function readLineage(directory: string): Promise<LineageStep[]> {
  return parseLineage(await readText(directory));
}

/**
 * Parses the text of a lineage file into the recoveries that it lists. Lines that this version does
 * not understand are left out.
 */
export function parseLineage(text: string): LineageStep[] {
  return linesOf(text).flatMap((line) => {
    const step = parseStep(line);
    return step === undefined ? [] : [step];
  });
}

/** Copies the lineage of `directory` to `disk` as it is, and adds `step`. */
export async function writeLineage(
  disk: NodeDisk,
  directory: string,
  step: LineageStep,
): Promise<void> {
  const lines = [...linesOf(await readText(directory)), JSON.stringify(step)];
  const file = await disk.create(lineageName);
  try {
    await file.write(0, [Buffer.from(`${lines.join("\n")}\n`)]);
    await file.sync();
  } finally {
    await file.close();
  }
}

/**
 * A name for the group that continues from `clusterId`. It includes a count of recoveries, and ends with
 * `mark`, so that two recoveries from different disks of one group do not take each other for the same
 * group.
 */
export function newClusterId(clusterId: string, mark: Uint8Array): string {
  const count = Number(suffix.exec(clusterId)?.[1] ?? 0) + 1;
  const end = Buffer.from(mark).toString("hex", 0, 4);
  return `${clusterId.replace(suffix, "")}-r${count}-${end}`;
}

/**
 * Throws `invalid_options` if a group that continues from `old`, with that lineage, cannot have this name.
 * Some of the lineage may be missing: the name of `old` shows what it was called at first.
 */
export function checkClusterId(
  clusterId: string,
  old: string,
  lineage: readonly LineageStep[],
): void {
  const problem = clusterIdFlaw(clusterId);
  if (problem !== undefined) throw refusal(`clusterId ${problem}: got ${clusterId}`);
  const ancestors = [old, ...lineage.map(({ fromClusterId }) => fromClusterId)];
  const isTaken = ancestors.some(
    (name) => name.startsWith(clusterId) && suffixes.test(name.slice(clusterId.length)),
  );
  if (!isTaken) return;
  throw refusal(
    `clusterId must be new, but ${clusterId} was the group's before: its nodes would answer`,
  );
}

async function readText(directory: string): Promise<string> {
  const path = join(directory, lineageName);
  try {
    return await readFile(path, "utf8");
  } catch (error) {
    if (systemCode(error) === "ENOENT") return "";
    throw storageError(`read ${path}`, error);
  }
}

function linesOf(text: string): string[] {
  return text.split("\n").filter((line) => line !== "");
}

const stepShape = objectWith<LineageStep>({
  fromClusterId: anyText,
  fromId: integer,
  fromIncarnation: anyText,
  clusterId: anyText,
  id: integer,
  term: integer,
  index: integer,
  commitIndex: integer,
  reason: anyText,
  at: anyText,
});

function parseStep(line: string): LineageStep | undefined {
  return decodeJson(line, "the step", stepShape, () => undefined);
}
