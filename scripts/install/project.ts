import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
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
  return readdirSync(into).map((name) => join(into, name));
}

/** Makes a project in `folder` as a user would, and installs `packages` there. */
export async function newProject(folder: string, packages: readonly string[]): Promise<void> {
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "package.json"), '{ "name": "user", "private": true }\n');
  await outputOf("npm", ["install", "--prefer-offline", "--no-audit", "--no-fund", ...packages], {
    folder,
  });
}
