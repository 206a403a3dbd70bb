import { globSync, readdirSync, readFileSync } from "node:fs";
import { cp, mkdtempDisposable, readFile, rename, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { brotliDecompressSync } from "node:zlib";
import { onTestFinished } from "vitest";
import { releases } from "../../../scripts/processes/released.ts";

const released = fileURLToPath(new URL("released", import.meta.url));

/** The commits of the releases whose data has the folder `part`. */
export function releasesWith(part: string): readonly string[] {
  return readdirSync(released, { withFileTypes: true })
    .filter((one) => one.isDirectory() && readdirSync(join(released, one.name)).includes(part))
    .map(({ name }) => name);
}

/** Copies the folder `part` of a release's data for the running test, and returns the path of the copy. */
export async function copyOfReleased(release: string, part: string): Promise<string> {
  const { path: copy, remove } = await mkdtempDisposable(join(tmpdir(), "quorate-released-"));
  onTestFinished(remove);
  await cp(join(released, release, part), copy, { recursive: true });
  for (const name of globSync("**/*.br", { cwd: copy })) {
    const path = join(copy, name);
    await writeFile(path, brotliDecompressSync(await readFile(path)));
    await rename(path, path.slice(0, -".br".length));
  }
  return copy;
}

/** The commit and the path of a packed program. */
type Program = readonly [commit: string, path: string];

/**
 * The programs to upgrade from whose code contains `word`, oldest first: those of the last two releases, or the one
 * that `node scripts/upgrade.ts` has packed. The first tier takes the last release with `RELEASES=last`, and the
 * second tier takes the one before it with `RELEASES=older`.
 */
export function earlierPrograms(word = ""): readonly Program[] {
  const all = programsWith(word).slice(-2);
  if (process.env["RELEASES"] === "last") return all.slice(-1);
  return process.env["RELEASES"] === "older" ? all.slice(0, -1) : all;
}

/** The programs for a test that only the second tier runs, and so also runs with the last release. */
export function programsOfSecondTier(word: string): readonly Program[] {
  return process.env["RELEASES"] === "last" ? [] : programsWith(word).slice(-2);
}

/** The programs of all releases whose code contains `word`, and not `laterWord`, whichever tier runs. */
export function programsWith(word: string, laterWord?: string): readonly Program[] {
  const given = process.env["UPGRADE_FROM"];
  const kept = releases().map(({ commit }) => join(released, `${commit}.mjs.br`));
  return (given === undefined ? kept : [given])
    .filter((path) => {
      const code = brotliDecompressSync(readFileSync(path));
      return code.includes(word) && (laterWord === undefined || !code.includes(laterWord));
    })
    .map((path) => [basename(path, ".mjs.br"), path]);
}
