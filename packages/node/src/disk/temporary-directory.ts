// Where an instance that is configured by variables keeps its log.
import { createHash } from "node:crypto";
import { access, constants, lstat, mkdir } from "node:fs/promises";
import { join } from "node:path";
import { orElse } from "@quorate/core";
import { temporaryDirectory, userId } from "../system/machine.ts";
import { makePrivateFolder } from "./private-files.ts";

/**
 * `path`, unless it cannot be made, as in the read-only working directory of a container: then a temporary
 * directory of this user that stands for it. If there is none either, the attempt to use `path` says why.
 */
export async function orTemporary(
  path: string,
  parent: string | undefined = temporaryDirectory(),
): Promise<string> {
  if (await succeeds(access(path, constants.F_OK))) return path;
  if (await succeeds(makePrivateFolder(path))) return path;
  // Another process may have made it meanwhile.
  if (await succeeds(access(path, constants.F_OK))) return path;
  const temporary = standInFor(path, parent);
  if (temporary === undefined) return path;
  await succeeds(mkdir(temporary, { mode: 0o700 }));
  return (await isOwnDirectory(temporary)) ? temporary : path;
}

/** The temporary directory that `orTemporary` has made for `path`, if there is one. Changes nothing. */
export async function temporaryFor(path: string): Promise<string | undefined> {
  const temporary = standInFor(path, temporaryDirectory());
  return temporary !== undefined && (await isOwnDirectory(temporary)) ? temporary : undefined;
}

function standInFor(path: string, parent: string | undefined): string | undefined {
  const user = userId();
  // Without the user's id, a directory that somebody else has prepared could not be told from our own.
  if (parent === undefined || (user === undefined && process.platform !== "win32")) {
    return undefined;
  }
  const name = createHash("sha256")
    .update(`${user ?? ""} ${path}`)
    .digest("hex")
    .slice(0, 12);
  return join(parent, `quorate-data-${name}`);
}

async function isOwnDirectory(path: string): Promise<boolean> {
  const found = await lstat(path).catch(() => undefined);
  return found?.isDirectory() === true && found.uid === (userId() ?? found.uid);
}

function succeeds(attempt: Promise<unknown>): Promise<boolean> {
  return attempt.then(() => true, orElse(false));
}
