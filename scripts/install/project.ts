import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { outputOf } from "../child.ts";
import { root } from "../tree.ts";

/** The folders of the packages `@quorate/…` that are published beside `quorate`. */
export const aliasFolders: readonly string[] = [
  "core",
  "wire",
  "wal",
  "runtime",
  "sim",
  "server",
].map((name) => `packages/${name}`);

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

/** The paths of the published packages. */
export interface Tarballs {
  readonly quorate: string;
  readonly all: readonly string[];
}

let packing: Promise<string> | undefined;
let own: string | undefined;

/** Packs all that is published: once, for this process and for those that it starts afterwards. */
export async function tarballs(): Promise<Tarballs> {
  const folder = process.env["PACKED_TARBALLS"] ?? (await (packing ??= packAll()));
  const names = readdirSync(folder);
  return {
    quorate: join(folder, names.find((name) => /^quorate-\d/.test(name)) ?? ""),
    all: names.map((name) => join(folder, name)),
  };
}

/** Removes what this thread has packed. A process does so by itself when it ends. */
export function removeTarballs(): void {
  if (own !== undefined) rmSync(own, { recursive: true, force: true });
  if (own === process.env["PACKED_TARBALLS"]) delete process.env["PACKED_TARBALLS"];
  [own, packing] = [undefined, undefined];
}

async function packAll(): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), "quorate-tarballs-"));
  own = folder;
  process.once("exit", removeTarballs);
  await pack([".", ...aliasFolders], folder);
  process.env["PACKED_TARBALLS"] = folder;
  return folder;
}

/** Makes a project in `folder` as a user would, and installs `packages` there. */
export async function newProject(folder: string, packages: readonly string[]): Promise<void> {
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "package.json"), '{ "name": "user", "private": true }\n');
  await outputOf("npm", ["install", "--prefer-offline", "--no-audit", "--no-fund", ...packages], {
    folder,
  });
}
