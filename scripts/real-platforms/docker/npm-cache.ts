import { hash } from "node:crypto";
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { outputOf } from "../../child.ts";
import { modulesOf, npm11 } from "../../install/npm.ts";
import { installed } from "../../processes/installed.ts";
import { readTree, root } from "../../tree.ts";

/** A layer of an image with a filled cache of npm, from which a Dockerfile installs without a network. */
export class NpmCache {
  readonly layer: string;
  /** With these, the npm in an image uses only the cache. */
  readonly variables: readonly string[];

  private constructor(layer: string, registry: URL) {
    this.layer = layer;
    // The cache knows its entries by their URLs.
    const url = `${registry.origin}${registry.pathname}`;
    this.variables = ["npm_config_offline=true", `npm_config_registry=${url}`];
  }

  /** Makes the new folder `layer`, with all the packages that this repository needs. */
  static async create(layer: string): Promise<NpmCache> {
    const lock = hash("sha256", readFileSync(join(root, "package-lock.json"))).slice(0, 16);
    const filled = await installed(`npm-cache-${lock}`, async (folder) => {
      const [clone, cache] = [join(folder, "clone"), join(folder, "cache")];
      for (const { path } of readTree(root, (each) => /(^|\/)package(-lock)?\.json$/.test(each))) {
        cpSync(join(root, path), join(clone, path));
      }
      // Even with `--ignore-scripts`, npm may run the script `prepare` of the root, to which a link leads.
      await npm(clone, cache, "pkg", "delete", "scripts");
      await npm(clone, cache, "ci", "--ignore-scripts");
      return cache;
    });
    cpSync(filled, cacheIn(layer), { recursive: true });
    const registry = await npm(layer, cacheIn(layer), "config", "get", "registry");
    return new NpmCache(layer, new URL(registry.trim()));
  }

  /** Runs npm in `folder`, and adds to the cache what it fetches. */
  async npm(folder: string, ...args: string[]): Promise<void> {
    await npm(folder, cacheIn(this.layer), ...args);
  }
}

function cacheIn(layer: string): string {
  return join(layer, "root/.npm");
}

/** Runs the npm that the image has, since other versions ask for other entries. */
async function npm(folder: string, cache: string, ...args: string[]): Promise<string> {
  const program = join(await modulesOf(npm11), ".bin/npm");
  const flags = [
    "--cache",
    cache,
    "--prefer-offline",
    "--no-audit",
    "--no-fund",
    "--loglevel=error",
  ];
  return outputOf(program, [...args, ...flags, "--no-update-notifier"], { folder });
}
