import { readdirSync, readFileSync } from "node:fs";
import { cp, mkdtemp, readFile, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { brotliDecompressSync } from "node:zlib";
import { onTestFinished } from "vitest";
import { releaseOf } from "../../../scripts/processes/released.ts";

const released = fileURLToPath(new URL("released", import.meta.url));

/** The commits of the releases whose data has the folder `part`. */
export function releasesWith(part: string): readonly string[] {
  return readdirSync(released, { withFileTypes: true })
    .filter((one) => one.isDirectory() && readdirSync(join(released, one.name)).includes(part))
    .map(({ name }) => name);
}

/** Copies the folder `part` of a release's data for the running test, and returns the path of the copy. */
export async function copyOfReleased(release: string, part: string): Promise<string> {
  const copy = await mkdtemp(join(tmpdir(), "quorate-released-"));
  onTestFinished(() => rm(copy, { recursive: true, force: true }));
  await cp(join(released, release, part), copy, { recursive: true });
  for (const name of readdirSync(copy).filter((one) => one.endsWith(".br"))) {
    const path = join(copy, name);
    await writeFile(path, brotliDecompressSync(await readFile(path)));
    await rename(path, path.slice(0, -".br".length));
  }
  return copy;
}

/**
 * The commit and the path of each packed program to upgrade from, if its code contains `word`: those of all
 * releases, or the one that `npm run upgrade` has packed. The two tiers share the releases between them
 * with `RELEASES=last` and `RELEASES=older`.
 */
export function earlierPrograms(word = ""): readonly (readonly [string, string])[] {
  const last = releaseOf("last").commit;
  const given = process.env["UPGRADE_FROM"];
  const all = readdirSync(released)
    .filter((name) => process.env["RELEASES"] !== (name.startsWith(last) ? "older" : "last"))
    .map((name) => join(released, name));
  return (given === undefined ? all : [given])
    .filter((path) => path.endsWith(".mjs.br"))
    .filter((path) => brotliDecompressSync(readFileSync(path)).includes(word))
    .map((path) => [basename(path, ".mjs.br"), path]);
}
