import { readdir } from "node:fs/promises";
import { join, resolve } from "node:path";
import { ignoreError } from "@quorate/core";
import { writePrivateFile } from "./private-files.ts";

/** The name of the file by which git passes over a directory. */
export const gitIgnoreName = ".gitignore";

/** The content of that file. */
export const gitIgnoreText =
  "# Quorate's data belongs in no repository. Name this directory in .dockerignore too.\n*\n";

/**
 * Whether git may pass over `directory`, in which there are `names`. It must still be empty, or that could hide
 * files of the user's. So could a working directory.
 */
export function mayHideFromGit(directory: string, names: readonly string[]): boolean {
  // A member whose directory was deleted makes it again, to rescue its state there.
  const isUsers = (name: string): boolean => name !== "lost+found" && !name.includes(".rescued-");
  return resolve(directory) !== process.cwd() && !names.some(isUsers);
}

/** Makes git pass over a directory for data or backups, if it may. Never rejects, since neither needs the file. */
export async function hideFromGit(directory: string): Promise<void> {
  try {
    if (!mayHideFromGit(directory, await readdir(directory))) return;
    await writePrivateFile(join(directory, gitIgnoreName), gitIgnoreText);
  } catch (error) {
    // Another process was first, or whatever uses the directory next reports what is wrong with it.
    ignoreError(error);
  }
}
