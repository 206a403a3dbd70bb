import { symlinkSync } from "node:fs";
import { delimiter, join } from "node:path";
import { outputOf } from "../child.ts";
import { newestLts, node22, oldestNode, type Runtime } from "../platforms/runtimes.ts";
import { installed } from "../processes/installed.ts";
import { root } from "../tree.ts";

/** A version of npm, and a Node.js that it supports. */
export interface Npm {
  readonly major: number;
  readonly version: string;
  readonly runtime: Runtime;
}

/** It fetches no git URL, and runs no dependency's install script, unless a project allows that. */
export const newestNpm: Npm = { major: 12, version: "12.2.3", runtime: newestLts };

/** Node.js 20 and 22 come with this major version. */
const npm10: Npm = { major: 10, version: "10.9.11", runtime: node22 };

/** The oldest tools with which a user builds the package. */
export const oldestNpm: Npm = { ...npm10, runtime: oldestNode };

/** Node.js 26 comes with this version. */
export const npm11: Npm = { major: 11, version: "11.21.3", runtime: newestLts };

/** A release of each major version for which the manual's commands are written. */
export const npms: readonly Npm[] = [npm10, npm11, newestNpm];

/**
 * Runs `commands` in `folder`, in the shell of a user who has this npm. Resolves with their output. Rejects
 * if one of them fails, or if npm gives a warning that is neither `allowed` nor about this machine's settings.
 */
export async function typeCommands(
  npm: Npm,
  folder: string,
  commands: string,
  allowed?: RegExp,
): Promise<string> {
  // `npm run` has put this repository's tools on the path, and a user has none of them.
  const others = (process.env["PATH"] ?? "").split(delimiter).filter((at) => !at.startsWith(root));
  const PATH = [await programsOf(npm), ...others].join(delimiter);
  const env = { PATH, npm_config_loglevel: "notice", npm_config_prefer_offline: "true" };
  const output = await outputOf("sh", ["-ec", commands], { folder, env });
  // npm gives the last of these warnings for every git URL in a lock file.
  const unrelated = /Unknown (user|global|env) config|skipping integrity check for git/;
  const warnings = (output.match(/^npm warn .*/gm) ?? []).filter(
    (line) => !unrelated.test(line) && allowed?.test(line) !== true,
  );
  if (warnings.length > 0) throw new Error(`${commands}\n${warnings.join("\n")}`);
  return output;
}

/** Resolves with a command that puts another package manager, such as `yarn@1.22.22`, on a shell's path. */
export async function commandToGet(manager: string): Promise<string> {
  const modules = await installed(manager, (folder) => modulesWith(manager, folder));
  return `export PATH="${join(modules, ".bin")}:$PATH"`;
}

/** Resolves with a folder that has `node`, `npm` and `npx`. */
async function programsOf(npm: Npm): Promise<string> {
  return join(await modulesOf(npm), ".bin");
}

/** Resolves with a `node_modules` that has this npm. */
export function modulesOf({ version, runtime }: Npm): Promise<string> {
  return installed(`npm-${version}-on-${runtime.name}`, async (folder) => {
    const kept = await modulesWith(`npm@${version}`, folder);
    symlinkSync(await runtime.program(), join(kept, ".bin/node"));
    return kept;
  });
}

async function modulesWith(specifier: string, folder: string): Promise<string> {
  const flags = ["--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund"];
  await outputOf("npm", ["install", "--prefix", folder, ...flags, specifier]);
  return join(folder, "node_modules");
}
