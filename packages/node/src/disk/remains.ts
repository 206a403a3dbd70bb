// A member without a log begins as a new one. If it has had a log before, something is often left of that.
import { basename, dirname, join, resolve } from "node:path";
import { inSection, RaftError } from "@quorate/core";
import { hasSnapshotEnding, isRemnant, parseFileName } from "@quorate/wal";
import { numberedFoldersIn } from "./data-directory.ts";
import { namesOrNone } from "./listing.ts";
import { isRescueName, isRescueNameOfFolder } from "./snapshot-file.ts";

/** How many files a warning names. */
const nameCountMax = 3;

/**
 * Returns the warning for a member that is about to start without a log, although it has had one. Its log
 * belongs in `logDirectory`. For an instance, which removes logs by itself, only rescued states count. Never
 * rejects.
 */
export async function remainsWarning(
  dataDir: string,
  kind: "fixed" | "instance",
  logDirectory: string = dataDir,
): Promise<RaftError | undefined> {
  const names = await namesOrNone(logDirectory);
  // If only a part of the log is left, opening it says so.
  if (names.some((name) => parseFileName(name)?.isTemporary === false)) return undefined;
  const remnants = kind === "fixed" ? names.filter((name) => isRemnant(name)) : [];
  const rescued = await rescuedStatesOf(resolve(dataDir), kind);
  if (remnants.length + rescued.length === 0) return undefined;
  const left = remnants.length === 0 ? "" : `, only remains of one (${listed(remnants)})`;
  const remedy =
    rescued.length === 0
      ? "If its files were deleted by mistake, stop the member, and replace it or restore a backup"
      : `The state of an earlier run was saved in ${listed(rescued)}. Restore it, or delete it if it is ` +
        "no longer needed";
  const message = `${logDirectory} has no log${left}, so this member starts without its data. ${remedy}`;
  return inSection("the-data-directory-was-deleted", new RaftError("log_lost", message));
}

/**
 * The paths of the states that were rescued from `dataDir`, the newest first. An instance may have had any
 * numbered folder in it before.
 */
async function rescuedStatesOf(dataDir: string, kind: "fixed" | "instance"): Promise<string[]> {
  const paths: string[] = [];
  const search = async (directory: string, isWanted: (name: string) => boolean): Promise<void> => {
    for (const name of (await namesOrNone(directory)).filter((found) => isWanted(found))) {
      const path = join(directory, name);
      // Release 0.9.0 has saved its files without a folder.
      const inside = (await namesOrNone(path)).map((file) => join(path, file));
      paths.push(...[path, ...inside].filter((each) => hasSnapshotEnding(each)));
    }
  };
  for (const directory of [dataDir, dirname(dataDir)]) {
    await search(directory, (name) => isRescueName(dataDir, name));
  }
  const folders =
    kind === "instance" ? [dataDir, ...((await numberedFoldersIn(dataDir)) ?? [])] : [];
  for (const folder of folders) await search(folder, isRescueNameOfFolder);
  return [...new Set(paths)].toSorted((a, b) => timeIn(b).localeCompare(timeIn(a)));
}

/** The part of a rescued state's path that says when it was saved. */
function timeIn(path: string): string {
  return basename(path).split("-").at(-2) ?? "";
}

function listed(names: readonly string[]): string {
  const more = names.length > nameCountMax ? ` and ${names.length - nameCountMax} more` : "";
  return `${names.slice(0, nameCountMax).join(", ")}${more}`;
}
