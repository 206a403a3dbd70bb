import { lstat, readdir } from "node:fs/promises";
import { join } from "node:path";
import { systemCode } from "../system/system-code.ts";
import { numberedName } from "./data-names.ts";

/** The data directory unless another is named, relative to the working directory. */
export const defaultDataDir = "quorate-data";

/**
 * The paths of the numbered folders in `root`, lowest number first. Fixed members and the processes of a
 * local group each have one. Undefined if `root` cannot be read.
 */
export async function numberedFoldersIn(root: string): Promise<string[] | undefined> {
  // On some file systems, a listing with types fails if any file vanishes meanwhile.
  const names = await readdir(root).catch(() => undefined);
  if (names === undefined) return undefined;
  const paths = names
    .filter((name) => numberedName.test(name))
    .toSorted((a, b) => Number(a) - Number(b))
    .map((name) => join(root, name));
  // A folder that cannot be examined may still have a log, so only what is certainly none is left out.
  const areOthers = await Promise.all(
    paths.map((path) =>
      lstat(path).then(
        (found) => found.isFile(),
        (error: unknown) => systemCode(error) === "ENOENT",
      ),
    ),
  );
  return paths.filter((_, place) => areOthers[place] === false);
}
