// The data directory of a host has no log of its own, but a folder with a directory for each of its logs.

import { readdir } from "node:fs/promises";
import { basename, dirname, resolve } from "node:path";
import { RaftError } from "@quorate/core";
import { instanceFileName } from "@quorate/forming";
import { parseFileName } from "@quorate/wal";

/** The name of that folder. */
export const hostFolderName = "host-logs";

/** The data directory of the host that the log in `directory` belongs to; undefined for any other. */
export function hostDirectoryOf(directory: string): string | undefined {
  const folder = dirname(resolve(directory));
  return basename(folder) === hostFolderName ? dirname(folder) : undefined;
}

/** Whose data is in `directory`; undefined if there is none, or if it cannot be read. */
export async function ownerOf(directory: string): Promise<"host" | "replica" | undefined> {
  const names = await readdir(directory).catch((): string[] => []);
  const isOfReplica = (name: string): boolean =>
    name === instanceFileName || parseFileName(name)?.isTemporary === false;
  if (names.some(isOfReplica)) return "replica";
  return names.includes(hostFolderName) ? "host" : undefined;
}

/** Throws `wrong_identity` if a single replica would take the place of a host, or of one of its copies. */
export async function checkNotOfHost(dataDir: string): Promise<void> {
  const above = hostDirectoryOf(dataDir);
  if (above === undefined && (await ownerOf(dataDir)) !== "host") return;
  throw new RaftError(
    "wrong_identity",
    `${above ?? dataDir} is the data directory of a host with many groups: ` +
      "start it with startHost, or give this replica a directory of its own",
  );
}
