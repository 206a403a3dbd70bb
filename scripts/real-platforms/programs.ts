import { existsSync, mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { outputOf, run } from "../child.ts";
import { installed } from "../processes/installed.ts";

// The programs of a platform are only unpacked, into node_modules/.cache, so no service is installed or
// started on the machine. Those of conda-forge come from `condaProgram`.

/** Resolves with a folder that has the files of a package of Debian, without those of its dependencies. */
export function debianFiles(name: string): Promise<string> {
  return installed(`debian-${name}`, async (folder) => {
    const [downloads, files] = [join(folder, "downloads"), join(folder, "files")];
    mkdirSync(downloads);
    const download = ["download", name];
    // The machine's list of packages may be missing, or name a version that has been withdrawn.
    if (!(await run("apt-get", download, { folder: downloads })).ok) {
      await outputOf("apt-get", ["update"]);
      await outputOf("apt-get", download, { folder: downloads });
    }
    for (const file of readdirSync(downloads)) {
      await outputOf("dpkg", ["--extract", join(downloads, file), files]);
    }
    return files;
  });
}

/** Resolves with the path of a program in `bin` or `sbin` of a package of Debian. */
export async function debianProgram(name: string, program: string): Promise<string> {
  const files = await debianFiles(name);
  const folders = ["usr/bin", "usr/sbin", "bin", "sbin"];
  const path = folders.map((folder) => join(files, folder, program)).find((at) => existsSync(at));
  if (path === undefined) throw new Error(`Debian's package ${name} has no program ${program}`);
  return path;
}
