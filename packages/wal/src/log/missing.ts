import { hasCode, ignoreError, orElse } from "@quorate/core";
import type { Disk, DiskFile, FileLinks } from "../files/disk.ts";
import { FatalDiskError } from "../files/failure.ts";
import { openStored, withFile } from "../files/with-file.ts";

/** The files that a log counts on at one moment. */
export interface LogFiles {
  /** The segment that takes the batches. The empty one after it does not count, since no start needs it. */
  readonly open: { readonly name: string; readonly file: DiskFile } | undefined;
  /** The other files that a start needs: the newest snapshot, and the segments that it does not cover. */
  readonly needed: readonly string[];
  /** The segments that the snapshot covers, oldest first. They only serve followers. */
  readonly covered: readonly string[];
  /** Whether the first of those may be gone by right: a compaction removes it before the log forgets it. */
  readonly isCompacting: boolean;
}

/** Files of a log that are not where they should be. */
export interface MissingFiles {
  readonly names: readonly string[];
  /** What the first of them is to the log. None of the others matters more. A start needs no covered file. */
  readonly role: "open" | "needed" | "covered";
  /** Whether it is certain that the first of them is gone. */
  readonly isProven: boolean;
}

/**
 * Finds out whether somebody has deleted files of a log that is in use. Writes to an open file go on
 * succeeding after that, so the log itself does not notice. There are two proofs:
 *
 * - The open segment has no name left.
 * - A file is not in the directory that has the very segment which is open.
 *
 * Any other name that is missing proves nothing, since the log may be whole in a directory that was moved.
 *
 * A file that the log has closed meanwhile does not count, and a failed `stat` shows nothing. An NFS client
 * renames an open file instead of deleting it, so there is no proof on NFS.
 */
export class MissingFileFinder {
  readonly #disk: Disk;
  readonly #files: () => LogFiles;
  /** Whether a file was seen to have a name. Some file systems report 0 names for every file. */
  #countsNames = false;
  /** The names that the latest conclusive check has not found. */
  #absent: ReadonlySet<string> = new Set();

  constructor(disk: Disk, files: () => LogFiles) {
    this.#disk = disk;
    this.#files = files;
  }

  /** Learns whether the file system counts the names of files. Call this while the log is known to be whole. */
  async calibrate(): Promise<void> {
    const { open } = this.#files();
    if (open !== undefined) await this.#linksOf(open.file);
  }

  /**
   * Resolves with undefined if nothing is missing, and with `known` if the disk does not tell. May run alongside
   * any call of the log, and never rejects.
   */
  async find(): Promise<MissingFiles | undefined> {
    const before = this.#files();
    const { open } = before;
    const links = open && (await this.#linksOf(open.file));
    if (open !== undefined && this.#countsNames && links?.count === 0) {
      this.#absent = new Set([open.name]);
      return { names: [open.name], role: "open", isProven: true };
    }
    const listed = await this.#disk.list().catch(namesAfter);
    if (listed === undefined) return this.known();
    const present = new Set(listed);
    const absent = new Set(namesOf(before).filter((name) => !present.has(name)));
    this.#absent = absent;
    const lost = missingOf(before, absent)?.names[0];
    const isGone =
      lost !== undefined &&
      open !== undefined &&
      links !== undefined &&
      (await this.#lacks(lost)) &&
      (await this.#leadsTo(open.name, links));
    // The log may have removed a file itself meanwhile.
    const after = this.#files();
    return missingOf(after, absent, isGone ? lost : undefined);
  }

  /** What the latest conclusive check has missed, as far as the log still counts on it. This proves nothing. */
  known(): MissingFiles | undefined {
    return missingOf(this.#files(), this.#absent);
  }

  async #linksOf(file: DiskFile): Promise<FileLinks | undefined> {
    const links = await file.statLinks?.().catch(ignoreError);
    if (links !== undefined && links.count > 0) this.#countsNames = true;
    return links;
  }

  /** Whether the file `name` can neither be opened nor be found in another listing. */
  #lacks(name: string): Promise<boolean> {
    return openStored(this.#disk, name)
      .then((file) => file.close())
      .then(
        () => false,
        (error: unknown) => hasCode(error, "corrupt"),
      );
  }

  /** Whether `name` is still a name of the open file with `links`, and not that of a copy or a stranger. */
  #leadsTo(name: string, links: FileLinks): Promise<boolean> {
    const compare = async (file: DiskFile): Promise<boolean> =>
      (await this.#linksOf(file))?.inode === links.inode;
    return withFile(this.#disk, name, compare).catch(orElse(false));
  }
}

function namesOf({ open, needed, covered }: LogFiles): string[] {
  return [...(open === undefined ? [] : [open.name]), ...needed, ...covered];
}

/** What it means for `files` that those in `absent` were not found, and that `proven` is certainly gone. */
function missingOf(
  files: LogFiles,
  absent: ReadonlySet<string>,
  proven?: string,
): MissingFiles | undefined {
  const { needed, covered } = files;
  const removed = files.isCompacting ? covered[0] : undefined;
  const names = namesOf(files).filter((name) => absent.has(name) && name !== removed);
  const [first] = names;
  if (first === undefined) return undefined;
  const isProven = first === proven;
  if (covered.includes(first)) return { names, role: "covered", isProven };
  return { names, role: needed.includes(first) ? "needed" : "open", isProven };
}

/** A directory that is not found has no names. After any other error, nothing is known. */
function namesAfter(error: unknown): readonly string[] | undefined {
  return error instanceof FatalDiskError ? [] : ignoreError(error);
}
