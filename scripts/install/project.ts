import {
  copyFileSync,
  mkdirSync,
  mkdtempDisposableSync,
  readdirSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { outputOf } from "../child.ts";
import { root } from "../tree.ts";

/** Packs `folders` of the repository into the new folder `into`. Resolves with the tarballs. */
export async function pack(folders: readonly string[], into: string): Promise<readonly string[]> {
  mkdirSync(into, { recursive: true });
  await outputOf("npm", [
    "pack",
    "--pack-destination",
    into,
    ...folders.map((folder) => join(root, folder)),
  ]);
  const tarballs = readdirSync(into).map((name) => join(into, name));
  for (const tarball of tarballs) await removePrepare(tarball);
  return tarballs;
}

/**
 * Packs `tarball` again without the script `prepare`. npm never runs that script for a tarball, but it warns
 * of it. The clone's own manifest is not touched, so an interruption cannot leave it changed.
 */
async function removePrepare(tarball: string): Promise<void> {
  using scratch = mkdtempDisposableSync(join(tmpdir(), "quorate-repack-"));
  // GNU tar would take the drive of a Windows path for a host, so it gets a relative path.
  copyFileSync(tarball, join(scratch.path, "packed.tgz"));
  await outputOf("tar", ["-xzf", "packed.tgz"], { folder: scratch.path });
  const folder = join(scratch.path, "package");
  await outputOf("npm", ["pkg", "delete", "scripts.prepare"], { folder });
  await outputOf("npm", ["pack", "--pack-destination", dirname(tarball)], { folder });
}

/** Makes a project in `folder` as a user would, and installs `packages` there. */
export async function newProject(folder: string, packages: readonly string[]): Promise<void> {
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "package.json"), '{ "name": "user", "private": true }\n');
  await outputOf("npm", ["install", "--prefer-offline", "--no-audit", "--no-fund", ...packages], {
    folder,
  });
}
