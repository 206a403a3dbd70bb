import { readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { root } from "../tree.ts";

/** The packages that make up the simulator, and typed state, which it can run. */
const names = [
  "core",
  "wire",
  "wal",
  "runtime",
  "typed",
  "host",
  "forming",
  "store",
  "coordinate",
  "sim",
] as const;

/** The text of a source file, by its path from the root of the repository. */
export function readSource(path: string): string {
  return readFileSync(join(root, path), "utf8");
}

/** The paths of all source files of these packages. */
export function sourcePaths(): readonly string[] {
  return names.flatMap((name) => {
    const folder = `packages/${name}/src`;
    const files = readdirSync(join(root, folder), { recursive: true, encoding: "utf8" });
    const sources = files.filter((file) => file.endsWith(".ts") && !file.endsWith(".test.ts"));
    return sources.map((file) => `${folder}/${file}`).sort();
  });
}

/** The path by which a patch names the file at `absolutePath`. */
export function sourcePathOf(absolutePath: string): string {
  return relative(root, absolutePath).replaceAll("\\", "/");
}
