// Without `--endpoints`, a command may be run inside an instance of an application, or beside one.
import { resolve } from "node:path";
import { endpointIn } from "@quorate/client/internal";
import { hasCode, RaftError } from "@quorate/core";
import { connectInDirectory, defaultDataDir, numberedFoldersIn, temporaryFor } from "@quorate/node";
import { CommandError, exitStatus } from "./exit-status.ts";

/**
 * The endpoints of the members that run in the data directory which an application would have here. Throws
 * `CommandError` if the members are another user's.
 */
export async function nearbyEndpoints(): Promise<string[]> {
  const found: string[] = [];
  let refusal: RaftError | undefined;
  for (const directory of await directoriesOfApplication()) {
    try {
      (await connectInDirectory(directory)).socket.destroy();
      found.push(endpointIn(directory));
    } catch (error) {
      if (error instanceof RaftError && hasCode(error, "unauthenticated")) refusal ??= error;
    }
  }
  if (found.length > 0 || refusal === undefined) return found;
  throw new CommandError(refusal.reason, exitStatus.unavailable);
}

/** The data directory that an application would have here, or the temporary one that stands for it. */
export async function nearbyDirectory(): Promise<string> {
  const given = variable("DATA_DIR");
  const root = resolve(given ?? defaultDataDir);
  if (given !== undefined || (await numberedFoldersIn(root)) !== undefined) return root;
  return (await temporaryFor(root)) ?? root;
}

/** That directory, and the folders of fixed members in it. */
async function directoriesOfApplication(): Promise<string[]> {
  const root = await nearbyDirectory();
  return [root, ...((await numberedFoldersIn(root)) ?? [])];
}

/** The value of the variable `QUORATE_<name>`; undefined if it is unset or blank. */
export function variable(name: string): string | undefined {
  return process.env[`QUORATE_${name}`]?.trim() || undefined;
}
