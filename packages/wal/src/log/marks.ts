// Marks are empty files whose names say something about a log. Layout: FORMAT.md, "Marks".
import { crc32c } from "@quorate/wire";
import type { Disk } from "../files/disk.ts";
import { syncNames } from "../files/failure.ts";

/** A `closed` mark has the number of a batch, and a `doubted` mark has a term and an index. */
export type MarkKind = "closed" | "doubted";

const markName = /^(closed|doubted)((?:-\d{1,16}){1,2})-(\d{1,10})$/;

/** Whether `name` is that of a mark, of any log. */
export function isMark(name: string): boolean {
  return markName.test(name);
}

/** The numbers of each mark of `kind` among the files `names` that belongs to the log of `incarnation`. */
export function marksAmong(
  names: readonly string[],
  kind: MarkKind,
  incarnation: Uint8Array,
): number[][] {
  const owner = String(crc32c(incarnation));
  return names.flatMap((name) => {
    const [, foundKind, text = "", foundOwner] = markName.exec(name) ?? [];
    const numbers = text.split("-").slice(1).map(Number);
    const isOwn = foundKind === kind && foundOwner === owner;
    return isOwn && numbers.every(Number.isSafeInteger) ? [numbers] : [];
  });
}

/**
 * The number of the last batch that the log of `incarnation` had when it was closed; 0 if no mark says so.
 * That batch and all before it were durable, so none of them can be torn.
 */
export function closedBatchAmong(names: readonly string[], incarnation: Uint8Array): number {
  return Math.max(0, ...marksAmong(names, "closed", incarnation).map(([number = 0]) => number));
}

/** Makes a mark with `numbers` durable, and then removes the others of its kind. Rejects like the disk. */
export async function setMark(
  disk: Disk,
  kind: MarkKind,
  incarnation: Uint8Array,
  numbers: readonly number[],
): Promise<void> {
  const name = [kind, ...numbers, crc32c(incarnation)].join("-");
  const marks = await namesOf(disk, kind);
  if (!marks.includes(name)) await (await disk.create(name)).close();
  await syncNames(disk);
  for (const earlier of marks) if (earlier !== name) await disk.remove(earlier);
}

/** Removes all marks of `kind`. A power failure may bring them back. Rejects like the disk. */
export async function removeMarks(disk: Disk, kind: MarkKind): Promise<void> {
  for (const name of await namesOf(disk, kind)) await disk.remove(name);
}

async function namesOf(disk: Disk, kind: MarkKind): Promise<string[]> {
  return (await disk.list()).filter((name) => markName.exec(name)?.[1] === kind);
}
