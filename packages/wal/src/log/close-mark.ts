// The evidence that a log was closed cleanly. Layout and reasons: FORMAT.md, "The close mark".
import { crc32c } from "@quorate/wire";
import type { Disk, ReadableDisk } from "../files/disk.ts";

const markName = /^closed-([1-9]\d{0,15})-(\d{1,10})$/;

/**
 * The number of the last batch that the log of `incarnation` had when it was closed; 0 if no mark says so.
 * That batch and all before it were durable, so none of them can be torn.
 */
export async function closedBatchOf(
  disk: Pick<ReadableDisk, "list">,
  incarnation: Uint8Array,
): Promise<number> {
  const owner = String(crc32c(incarnation));
  const numbers = (await disk.list()).map((name) => {
    const [, number, found] = markName.exec(name) ?? [];
    return found === owner ? Number(number) : 0;
  });
  return numbers.reduce((highest, number) => Math.max(highest, number), 0);
}

/** Records that the batches up to `number` are durable, and removes earlier marks. Rejects like the disk. */
export async function markClosed(
  disk: Disk,
  incarnation: Uint8Array,
  number: number,
): Promise<void> {
  const name = `closed-${number}-${crc32c(incarnation)}`;
  const marks = (await disk.list()).filter((each) => markName.test(each));
  if (!marks.includes(name)) await (await disk.create(name)).close();
  await disk.syncDirectory();
  for (const earlier of marks) if (earlier !== name) await disk.remove(earlier);
}
