import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { RaftError } from "@quorate/core";
import { parseFileName } from "@quorate/wal";

/**
 * Returns the numbered folder in `root` in which a member of `QUORATE_CLUSTER` has left its log, or else
 * `root` itself. Rejects with `invalid_options` if several folders have logs.
 */
export async function folderWithLog(root: string): Promise<string> {
  if (await hasLog(root)) return root;
  const numbered = (await namesIn(root)).filter((name) => /^[1-9]\d*$/.test(name));
  const logged = await Promise.all(numbered.map((name) => hasLog(join(root, name))));
  const [only = "", ...others] = numbered.filter((_, place) => logged[place]);
  if (others.length === 0) return only === "" ? root : join(root, only);
  throw new RaftError(
    "invalid_options",
    `${root} has the logs of several processes: set QUORATE_DISCOVER=local, or give each process one of ` +
      `its folders as QUORATE_DATA_DIR, such as ${join(root, only)}`,
  );
}

async function hasLog(folder: string): Promise<boolean> {
  return (await namesIn(folder)).some((name) => parseFileName(name) !== undefined);
}

function namesIn(directory: string): Promise<string[]> {
  return readdir(directory).catch(() => []);
}
