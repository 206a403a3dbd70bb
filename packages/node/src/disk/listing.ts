import { join } from "node:path";
import { orElse } from "@quorate/core";
import { systemCode } from "../system/system-code.ts";
import { called, dataCalls, type FileCalls } from "./file-calls.ts";

/** A name in a directory. */
export interface Listed {
  readonly name: string;
  /** Whether the name is that of a regular file. A symbolic link is none. */
  isFile(): boolean;
}

/** The names in `directory`. Rejects with the system's error, which is `ENOENT` only if it is missing. */
export async function namesIn(calls: FileCalls, directory: string): Promise<string[]> {
  const found = await called(calls, "readdir", [directory, { withFileTypes: false }]);
  return found.filter((name) => typeof name === "string");
}

/** The names in the data directory `directory`, or none if it cannot be read. */
export function namesOrNone(directory: string): Promise<string[]> {
  return namesIn(dataCalls(), directory).catch(orElse([]));
}

/**
 * Like `namesIn`, with the type of each name. If the listings of a file system have no types, as on some NFS,
 * Node.js calls `lstat` for each name, and fails as a whole if one file has vanished meanwhile.
 */
export async function listDirectory(calls: FileCalls, directory: string): Promise<Listed[]> {
  const typed = await called(calls, "readdir", [directory, { withFileTypes: true }]).catch(ifGone);
  if (typed !== undefined) return typed.filter((entry) => typeof entry !== "string");
  const listed: Listed[] = [];
  for (const name of await namesIn(calls, directory)) {
    const found = await called(calls, "lstat", [join(directory, name)]).catch(ifGone);
    if (found !== undefined) listed.push({ name, isFile: () => found.isFile() });
  }
  return listed;
}

function ifGone(error: unknown): undefined {
  if (systemCode(error) !== "ENOENT") throw error;
}
