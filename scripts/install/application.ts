import {
  existsSync,
  mkdirSync,
  mkdtempDisposableSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { outputOf } from "../child.ts";
import { root } from "../tree.ts";
import { gitIgnores } from "./git-ignores.ts";
import { pack } from "./project.ts";

/** The name has no version, so that an upgrade replaces the file and leaves no old one behind. */
const tarballName = "quorate.tgz";

/**
 * Installs the package in the application in `folder`, which is created if it is missing. The tarball stays
 * in that folder, so that the application's later installs need neither this clone nor a build.
 */
export async function installInto(folder: string): Promise<void> {
  mkdirSync(folder, { recursive: true });
  if (realpathSync(folder) === realpathSync(root)) {
    throw new RangeError("name the folder of your application, and not that of Quorate");
  }
  const [manifest, tarball] = [join(folder, "package.json"), join(folder, tarballName)];
  const previous = existsSync(tarball) ? readFileSync(tarball) : undefined;
  writeFileSync(tarball, await packed());
  // Without a manifest, npm would install in the nearest folder above that has one.
  if (!existsSync(manifest)) writeFileSync(manifest, '{\n  "private": true\n}\n');
  try {
    await outputOf("npm", ["install", `./${tarballName}`], { folder, show: true });
  } catch (error) {
    // The application's lock file still has the checksum of the previous tarball.
    if (previous === undefined) rmSync(tarball);
    else writeFileSync(tarball, previous);
    throw error;
  }
  console.log(`Quorate is installed in ${folder}. Commit ${tarballName} with the application.`);
  if (await gitIgnores(folder, tarballName)) {
    console.error(
      `Warning: git ignores ${tarballName}, and other checkouts of the application cannot be installed ` +
        `without it. Run this in the application's folder: git add --force ${tarballName}`,
    );
  }
}

async function packed(): Promise<Uint8Array> {
  using scratch = mkdtempDisposableSync(join(tmpdir(), "quorate-pack-"));
  const [tarball = ""] = await pack(["."], scratch.path);
  return readFileSync(tarball);
}
