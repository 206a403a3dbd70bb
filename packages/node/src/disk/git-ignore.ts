import { readdir } from "node:fs/promises";
import { join, resolve } from "node:path";
import { ignoreError } from "@quorate/core";
import { writePrivateFile } from "./private-files.ts";

/** The name of the file by which git passes over a directory. */
export const gitIgnoreName = ".gitignore";

const text =
  "# Quorate's data belongs in no repository. Name this directory in .dockerignore too.\n*\n";

/**
 * Makes git pass over a data directory, if it is still empty: otherwise that could hide files of the user's.
 * So could a working directory. Never rejects, since a log does not need the file.
 */
export async function hideFromGit(directory: string): Promise<void> {
  try {
    if (resolve(directory) === process.cwd()) return;
    // A member whose directory was deleted makes it again, to rescue its state there.
    const isUsers = (name: string): boolean => name !== "lost+found" && !name.includes(".rescued-");
    if ((await readdir(directory)).some(isUsers)) return;
    await writePrivateFile(join(directory, gitIgnoreName), text);
  } catch (error) {
    // Another process was first, or whatever uses the directory next reports what is wrong with it.
    ignoreError(error);
  }
}
