import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { SourceText } from "./tidy/source.ts";

/** The root of the repository. */
export const root: string = fileURLToPath(new URL("..", import.meta.url));

/** A folder for what scripts build for a moment. Code in it finds the repository and its libraries. */
export function scratchFolder(): string {
  const folder = join(root, ".scratch");
  mkdirSync(folder, { recursive: true });
  return folder;
}

const skipped = new Set(["node_modules", "dist", "target", "coverage", "results", "data"]);

/** The text files of the repository, by path. By default: code, manifests, documentation and licenses. */
export function readTree(
  folder: string = root,
  isWanted: (path: string) => boolean = isText,
): readonly SourceText[] {
  const files: SourceText[] = [];
  const visit = (below: string): void => {
    for (const entry of readdirSync(join(folder, below), { withFileTypes: true })) {
      const path = below === "" ? entry.name : `${below}/${entry.name}`;
      if (entry.isDirectory()) {
        if (!skipped.has(entry.name) && !entry.name.startsWith(".")) visit(path);
      } else if (isWanted(path)) {
        files.push({ path, text: readFileSync(join(folder, path), "utf8") });
      }
    }
  };
  visit("");
  return files.toSorted((a, b) => (a.path < b.path ? -1 : 1));
}

function isText(path: string): boolean {
  return /(\.(tsx?|js|mjs|json|md)|\bLICENSE)$/.test(path) && !path.endsWith("package-lock.json");
}
