import { copyFileSync, existsSync, linkSync, mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { npmPackages } from "../../processes/installed.ts";

/**
 * Adds `packages`, each `name@version`, to the project in `folder`, without their peers. They are installed
 * once for all projects that ask for the same list, and kept until the next `npm ci`.
 */
export async function addPackages(folder: string, packages: readonly string[]): Promise<void> {
  link(await npmPackages("--legacy-peer-deps", ...packages), join(folder, "node_modules"));
}

/** File by file: tools follow a symbolic link to a folder, and would find the repository around it. */
function link(from: string, to: string): void {
  mkdirSync(to, { recursive: true });
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const [source, target] = [join(from, entry.name), join(to, entry.name)];
    if (entry.isDirectory()) {
      link(source, target);
    } else if (entry.isFile() && !existsSync(target)) {
      try {
        linkSync(source, target);
      } catch {
        // It is on another disk.
        copyFileSync(source, target);
      }
    }
  }
}
