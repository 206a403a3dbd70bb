import {
  appendFileSync,
  mkdirSync,
  mkdtempDisposableSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { brotliDecompressSync } from "node:zlib";
import { root } from "../tree.ts";

const folder = join(root, "packages/cli/test/released");

/** A release whose data and packed program the repository keeps. */
export interface Release {
  readonly commit: string;
  readonly version: string;
}

/** All releases, oldest first, as the page beside the programs introduces them. */
export function releases(): readonly Release[] {
  const page = readFileSync(join(root, "packages/cli/test/released/README.md"), "utf8");
  const named = [...page.matchAll(/`([\da-f]{7})` is (\d+\.\d+\.\d+)/g)];
  const kept = readdirSync(folder, { withFileTypes: true }).filter((one) => one.isDirectory());
  if (named.length !== kept.length) {
    throw new Error("released/README.md must say once of each release: `COMMIT` is VERSION");
  }
  return named.map(([, commit = "", version = ""]) => ({ commit, version }));
}

/** The release with a version such as `0.3.0`, or the `last` one. */
export function releaseOf(version: string): Release {
  const release = releases().findLast((one) => version === "last" || one.version === version);
  if (release === undefined) throw new Error(`released/README.md names no release ${version}`);
  return release;
}

/** Whether the release of `commit` is the one with `version`, or a later one. */
export function isSince(version: string, commit: string): boolean {
  const commits = releases().map((one) => one.commit);
  return commits.indexOf(commit) >= commits.indexOf(releaseOf(version).commit);
}

/** Unpacks a release's program into `dir`, and returns its URL. From 0.3.0 on, it is also the library. */
export function unpackRelease({ commit }: Release, dir: string): string {
  const path = join(dir, `${commit}.mjs`);
  writeFileSync(path, brotliDecompressSync(readFileSync(join(folder, `${commit}.mjs.br`))));
  return pathToFileURL(path).href;
}

/** Imports a separate instance of the program of a release, with the code `appended`. The caller states its types. */
export async function importRelease<Exports>(version: string, appended = ""): Promise<Exports> {
  using dir = mkdtempDisposableSync(join(tmpdir(), "quorate-release-"));
  // Vitest would transpile these megabytes in any other folder.
  const modules = join(dir.path, "node_modules");
  mkdirSync(modules);
  const url = unpackRelease(releaseOf(version), modules);
  appendFileSync(new URL(url), appended);
  // oxlint-disable-next-line typescript/no-unsafe-return -- A packed program has no types.
  return await import(url);
}
