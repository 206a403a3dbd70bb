// Programs and libraries that only long tests need. Each is installed when it is first needed, and kept
// until the next `npm ci`.
import { hash } from "node:crypto";
import { chmodSync, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { outputOf, run } from "../child.ts";
import { root } from "../tree.ts";

const cache = join(root, "node_modules/.cache/installed");

/** A package of conda-forge, and the program in it that is wanted. */
export interface CondaPackage {
  readonly name: string;
  readonly version: string;
  readonly program: string;
  /** The environment variable that may name a copy of the program, so that nothing is installed. */
  readonly variable: string;
}

/** The Redis that the page on performance is measured with, and that benchmarks are tested with. */
export const redis: CondaPackage = {
  name: "redis-server",
  version: "8.8.0",
  program: "redis-server",
  variable: "REDIS_BIN",
};

/** Resolves with the path of the program. */
export async function condaProgram({
  name,
  version,
  program,
  variable,
}: CondaPackage): Promise<string> {
  const given = process.env[variable];
  if (given !== undefined) return given;
  // The whole environment is kept, since a program finds its shared libraries relative to itself.
  const environment = await installed(`${name}-${version}`, async (folder) => {
    const prefix = join(folder, "environment");
    const channel = ["--override-channels", "--channel", "conda-forge"];
    const wanted = ["--yes", "--prefix", prefix, ...channel, `${name}=${version}`];
    for (const tool of ["micromamba", "mamba", "conda"]) {
      if (!(await run(tool, ["--version"])).ok) continue;
      await outputOf(tool, ["create", ...wanted]);
      return prefix;
    }
    throw new Error(
      `${program} comes from conda-forge: install micromamba, or give its path in ${variable}`,
    );
  });
  return join(environment, "bin", program);
}

/** Resolves with the folder of a checkout of `commit`, in which its own tools have built the package. */
export function builtRelease(commit: string): Promise<string> {
  return installed(`quorate-${commit}`, async (folder) => {
    const [archive, checkout] = [join(folder, "source.tar"), join(folder, "checkout")];
    mkdirSync(checkout);
    await outputOf("git", ["archive", "--output", archive, commit]);
    await outputOf("tar", ["-xf", archive], { folder: checkout });
    await outputOf("npm", ["ci", "--no-audit"], { folder: checkout });
    rmSync(join(checkout, "node_modules"), { recursive: true });
    return checkout;
  });
}

/** Resolves with a `node_modules` that npm has filled. `words` are packages as `name@version`, and flags. */
export async function npmPackages(...words: readonly string[]): Promise<string> {
  const project = await installed(
    `npm-${hash("sha256", words.join()).slice(0, 12)}`,
    async (folder) => {
      const flags = ["--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund"];
      await outputOf("npm", ["install", "--prefix", folder, ...flags, ...words]);
      return folder;
    },
  );
  return join(project, "node_modules");
}

const installations = new Map<string, Promise<string>>();

/** `install` fills an empty folder, and says which part of it to keep. Other processes may do the same. */
export function installed(
  name: string,
  install: (folder: string) => Promise<string>,
): Promise<string> {
  const place = join(cache, name);
  async function ensure(): Promise<string> {
    if (existsSync(place)) return place;
    mkdirSync(cache, { recursive: true });
    const folder = mkdtempSync(join(cache, "new-"));
    // A temporary folder is private, but containers run these programs as another user.
    chmodSync(folder, 0o755);
    try {
      const kept = await install(folder);
      if (!existsSync(place)) renameSync(kept, place);
      return place;
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  }
  const result = installations.get(name) ?? ensure();
  installations.set(name, result);
  return result;
}
