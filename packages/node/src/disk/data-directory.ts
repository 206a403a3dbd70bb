import { readdir } from "node:fs/promises";
import { join } from "node:path";

/** The data directory unless another is named, relative to the working directory. */
export const defaultDataDir = "quorate-data";

/**
 * The paths of the numbered folders in `root`, lowest number first. Fixed members and the processes of a
 * local group each have one. Undefined if `root` cannot be read.
 */
export async function numberedFoldersIn(root: string): Promise<string[] | undefined> {
  const entries = await readdir(root, { withFileTypes: true }).catch(() => undefined);
  return entries
    ?.filter((entry) => !entry.isFile() && /^[1-9]\d*$/.test(entry.name))
    .toSorted((a, b) => Number(a.name) - Number(b.name))
    .map(({ name }) => join(root, name));
}
