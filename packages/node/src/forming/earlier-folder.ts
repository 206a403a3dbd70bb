import { readdir } from "node:fs/promises";
import { RaftError } from "@quorate/core";
import { parseFileName } from "@quorate/wal";
import { numberedFoldersIn } from "../disk/data-directory.ts";

/**
 * Returns the numbered folder in `root` in which a member of `QUORATE_CLUSTER` has left its log, or else
 * `root` itself. Rejects with `invalid_options` if several folders have logs.
 */
export async function folderWithLog(root: string): Promise<string> {
  if (await hasLog(root)) return root;
  const numbered = (await numberedFoldersIn(root)) ?? [];
  const logged = await Promise.all(numbered.map(hasLog));
  const [only = root, ...others] = numbered.filter((_, place) => logged[place]);
  if (others.length === 0) return only;
  throw new RaftError(
    "invalid_options",
    `${root} has the logs of several processes: set QUORATE_DISCOVER=local, or give each process one of ` +
      `its folders as QUORATE_DATA_DIR, such as ${only}`,
  );
}

async function hasLog(folder: string): Promise<boolean> {
  const names = await readdir(folder).catch(() => []);
  return names.some((name) => parseFileName(name) !== undefined);
}
