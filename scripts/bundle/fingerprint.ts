import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

const sources =
  /((?<!\.test)\.ts|-worker\.js|\/package\.json|^packages\/dashboard\/.*\.(tsx|css|html|txt|svg))$/;

/** A hash of all that the bundle is made from in the repository at `root`. Times of files do not count. */
export function fingerprintOf(root: string): string {
  const hash = createHash("sha256");
  const visit = (folder: string): void => {
    for (const entry of readdirSync(join(root, folder), { withFileTypes: true })) {
      const path = `${folder}/${entry.name}`;
      if (entry.isDirectory()) {
        if (!["node_modules", "dist", "test"].includes(entry.name)) visit(path);
      } else if (entry.isFile() && sources.test(path)) add(path);
    }
  };
  const add = (path: string): void => {
    hash.update(`${path}\0`).update(readFileSync(join(root, path)));
  };
  add("package.json");
  add("package-lock.json");
  visit("packages");
  visit("scripts/bundle");
  return hash.digest("hex");
}
