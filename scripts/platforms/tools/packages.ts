import { createHash } from "node:crypto";
import {
  copyFileSync,
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
} from "node:fs";
import { join } from "node:path";
import { outputOf } from "../../child.ts";
import { root } from "../../tree.ts";

const cache = join(root, "node_modules/.cache/tools");
const installs = new Map<string, Promise<string>>();

/**
 * Adds `packages`, each `name@version`, to the project in `folder`, without their peers. They are installed
 * once for all projects that ask for the same list, and kept until the next `npm ci`.
 */
export async function addPackages(folder: string, packages: readonly string[]): Promise<void> {
  const name = createHash("sha256").update(packages.join()).digest("hex").slice(0, 12);
  const installing = installs.get(name) ?? install(packages, join(cache, name));
  installs.set(name, installing);
  link(await installing, join(folder, "node_modules"));
}

async function install(packages: readonly string[], target: string): Promise<string> {
  if (existsSync(target)) return target;
  mkdirSync(cache, { recursive: true });
  const folder = mkdtempSync(join(cache, "new-"));
  try {
    const flags = [
      "--prefer-offline",
      "--ignore-scripts",
      "--legacy-peer-deps",
      "--no-audit",
      "--no-fund",
    ];
    await outputOf("npm", ["install", "--prefix", folder, ...flags, ...packages]);
    renameSync(join(folder, "node_modules"), target);
    return target;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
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
