import { hasCode, ignoreError, orElse } from "@quorate/core";
import type { Disk, DiskFile, FileLinks } from "../files/disk.ts";
import { FatalDiskError } from "../files/failure.ts";
import { openStored, withFile } from "../files/with-file.ts";

/** The files that a log counts on at one moment. */
export interface LogFiles {
  /** The segment that takes the batches, and the one that is prepared for the next ones. */
  readonly open: readonly { readonly name: string; readonly file: DiskFile }[];
  /** The other files that a start needs: the newest snapshot, and the segments that it does not cover. */
  readonly needed: readonly string[];
  /** The segments that the snapshot covers, which only serve followers. */
  readonly covered: readonly string[];
}

/** Files of a log that are not where they should be. */
export interface MissingFiles {
  readonly names: readonly string[];
  /** What the first of them is to the log. None of the others matters more. */
  readonly role: keyof LogFiles;
  /** Whether it is certain that the first of them is gone. */
  readonly isProven: boolean;
}

/**
 * Finds out whether somebody has deleted files of a log that is in use. Writes to an open file go on
 * succeeding after that, so the log itself does not notice. There are two proofs:
 *
 * - An open segment has no name left.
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

  constructor(disk: Disk, files: () => LogFiles) {
    this.#disk = disk;
    this.#files = files;
  }

  /** Learns whether the file system counts the names of files. Call this while the log is known to be whole. */
  async calibrate(): Promise<void> {
    const [first] = this.#files().open;
    if (first !== undefined) await this.#linksOf(first.file);
  }

  /**
   * Resolves with undefined if nothing is missing, or if the disk does not tell. May run alongside any call of
   * the log, and never rejects.
   */
  async find(): Promise<MissingFiles | undefined> {
    const before = this.#files();
    const open = await Promise.all(
      before.open.map(async ({ name, file }) => ({ name, links: await this.#linksOf(file) })),
    );
    const unlinked = open.filter(({ links }) => this.#countsNames && links?.count === 0);
    if (unlinked.length > 0) {
      return { names: unlinked.map(({ name }) => name), role: "open", isProven: true };
    }
    const listed = await this.#disk.list().catch(namesAfter);
    if (listed === undefined) return undefined;
    const present = new Set(listed);
    const absent = new Set(namesOf(before).filter((name) => !present.has(name)));
    const [lost] = absent;
    const [current] = open;
    const isGone =
      lost !== undefined &&
      current?.links !== undefined &&
      (await this.#lacks(lost)) &&
      (await this.#leadsTo(current.name, current.links));
    // The log may have removed a file itself meanwhile.
    const after = this.#files();
    const names = namesOf(after).filter((name) => absent.has(name));
    const [first] = names;
    if (first === undefined) return undefined;
    return { names, role: roleOf(first, after), isProven: isGone && first === lost };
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
  return [...open.map(({ name }) => name), ...needed, ...covered];
}

function roleOf(name: string, { needed, covered }: LogFiles): keyof LogFiles {
  if (covered.includes(name)) return "covered";
  return needed.includes(name) ? "needed" : "open";
}

/** A directory that is not found has no names. After any other error, nothing is known. */
function namesAfter(error: unknown): readonly string[] | undefined {
  return error instanceof FatalDiskError ? [] : ignoreError(error);
}
