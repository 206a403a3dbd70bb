import { delimiter, dirname, join } from "node:path";
import { outputOf } from "../child.ts";
import { npmPackages } from "../processes/installed.ts";
import { root } from "../tree.ts";

/** A version of npm. */
export interface Npm {
  readonly major: number;
  readonly version: string;
}

/** It fetches no git URL, and runs no dependency's install script, unless a project allows that. */
export const newestNpm: Npm = { major: 12, version: "12.2.3" };

/** Node.js 26 comes with this version. */
export const npm11: Npm = { major: 11, version: "11.21.3" };

/** A release of each major version for which the manual's commands are written. */
export const npms: readonly Npm[] = [npm11, newestNpm];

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
  const PATH = [join(await modulesOf(npm), ".bin"), dirname(process.execPath), ...others].join(
    delimiter,
  );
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
  return `export PATH="${join(await npmPackages(manager), ".bin")}:$PATH"`;
}

/** Resolves with a `node_modules` that has this npm. */
export function modulesOf({ version }: Npm): Promise<string> {
  return npmPackages(`npm@${version}`);
}
