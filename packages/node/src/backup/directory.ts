import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { asError, ignoreError, messageOf, punctuated, RaftError } from "@quorate/core";
import type { BackupTarget } from "@quorate/forming";
import { SerialQueue } from "@quorate/wal";
import { syncDirectory } from "../disk/disk.ts";
import { called, type FileCalls, withBackupCalls } from "../disk/file-calls.ts";
import { gitIgnoreName, gitIgnoreText, mayHideFromGit } from "../disk/git-ignore.ts";
import { namesIn } from "../disk/listing.ts";
import { systemCode } from "../system/system-code.ts";
import { MountCalls } from "../thread/mount-watch.ts";
import { withoutMiddles } from "./piles.ts";

/** How much is synced at once, so that a log on the same disk never waits for a whole backup, in bytes. */
const syncBytes = 4 * 1024 * 1024;
/** How many calls may wait for a file system that does not answer. */
const waitingCountMax = 16;
/** After how many milliseconds without a change a temporary file counts as that of a dead process. */
const abandonedMs = 600_000;
const temporaryPattern = /^\.(claim|backup|probe|[0-9a-f]{32})-.+\.[0-9a-f]{16}\.tmp$/;
/** How many temporary files a listing looks at. They pile up too if nothing can be removed. */
const temporaryCountMax = 16;
/** How much is copied at once, in bytes. */
const chunkBytes = 1024 * 1024;
/** The errors of file systems without hard links, such as SMB shares and mounted buckets. */
const withoutLinks: ReadonlySet<string> = new Set([
  "EPERM",
  "ENOTSUP",
  "ENOSYS",
  "EMLINK",
  "EISDIR",
]);

const writable = "Let this process read and write the directory";
const roomy = "Free some space there";
const remedies: Readonly<Record<string, string>> = {
  ENOENT: "Create the directory, or mount its volume",
  ENOTDIR: "Name a directory",
  EACCES: writable,
  EPERM: writable,
  EROFS: writable,
  ENOSPC: roomy,
  EDQUOT: roomy,
};

/**
 * A directory as a backup target. It is never created: one that is missing may be a volume that is not
 * mounted, and must not look like a target without backups.
 */
export class DirectoryTarget implements BackupTarget {
  readonly #directory: string;
  /** A network file system that hangs must hold only one thread, since the log may need the others. */
  readonly #calls = new SerialQueue();
  readonly #mount = new MountCalls();
  #waitingCount = 0;
  /** Whether a hard link has worked. A mounted bucket has none, and may take no write after a sync. */
  #hasLinks = false;
  /** Whether it was decided if git is to pass over the directory. */
  #hasConsideredGit = false;

  constructor(directory: string) {
    this.#directory = directory;
  }

  async list(): Promise<{ name: string; bytes: number }[]> {
    const files: { name: string; bytes: number }[] = [];
    const changedAt = new Map<string, number>();
    const names = await this.#call((calls) => namesIn(calls, this.#directory));
    const lasting = withoutMiddles(names.filter((name) => /\.(json|q?snap|abandoned)$/.test(name)));
    const temporary = names.filter((name) => temporaryPattern.test(name));
    for (const name of [...lasting, ...temporary.slice(0, temporaryCountMax)]) {
      const path = join(this.#directory, name);
      const found = await this.#call((calls) =>
        called(calls, "stat", [path]).catch(unless("ENOENT")),
      );
      if (found === undefined) files.push(...(await this.#brokenLink(name)));
      if (found === undefined || !found.isFile()) continue;
      changedAt.set(name, found.mtimeMs);
      if (!name.endsWith(".tmp")) files.push({ name, bytes: found.size });
    }
    // The times are those of the file server, whose clock may differ from this machine's.
    const nowMs = Math.min(
      Date.now(),
      [...changedAt.values()].reduce((a, b) => Math.max(a, b), 0),
    );
    for (const [name, atMs] of changedAt) {
      if (temporaryPattern.test(name) && nowMs - atMs > abandonedMs) {
        await this.remove(name).catch(ignoreError);
      }
    }
    return files;
  }

  read(name: string, offset: number, length: number): Promise<Uint8Array> {
    return this.#call(async (calls) => {
      const fd = await called(calls, "open", [join(this.#directory, name), "r", 0]);
      try {
        const bytes = new Uint8Array(length);
        for (let filled = 0; filled < length;) {
          const count = await called(calls, "read", [
            fd,
            bytes,
            filled,
            length - filled,
            offset + filled,
          ]);
          if (count === 0) throw new Error(`${name} has become shorter`);
          filled += count;
        }
        return bytes;
      } finally {
        await called(calls, "close", [fd]);
      }
    });
  }

  async create(name: string, chunks: AsyncIterable<Uint8Array>, bytes: number): Promise<boolean> {
    if (!this.#hasConsideredGit) await this.#hideFromGit().catch(ignoreError);
    const temporaryName = `.${name}.${randomBytes(8).toString("hex")}.tmp`;
    const file = await this.#call((calls) =>
      createFile(calls, join(this.#directory, temporaryName)),
    );
    let isNew: boolean;
    try {
      await this.#fill(file, chunks);
      isNew = await this.#publish(temporaryName, name, bytes);
    } finally {
      await this.remove(temporaryName).catch(ignoreError);
    }
    if (isNew) await this.#call((calls) => this.#syncNames(calls));
    return isNew;
  }

  remove(name: string): Promise<void> {
    return this.#call((calls) =>
      called(calls, "unlink", [join(this.#directory, name)]).catch(unless("ENOENT")),
    );
  }

  /** Does what `hideFromGit` does, but without the thread pool, and with the mode of a backup. */
  async #hideFromGit(): Promise<void> {
    const names = await this.#call((calls) => namesIn(calls, this.#directory));
    this.#hasConsideredGit = true;
    if (!mayHideFromGit(this.#directory, names)) return;
    const path = join(this.#directory, gitIgnoreName);
    const file = await this.#call((calls) => createFile(calls, path));
    await this.#fill(file, [Buffer.from(gitIgnoreText)]);
  }

  /** Lists `name` if it is a link to a missing file. Reading it then fails, so it never counts as absent. */
  async #brokenLink(name: string): Promise<{ name: string; bytes: number }[]> {
    const link = await this.#call((calls) =>
      called(calls, "lstat", [join(this.#directory, name)]).catch(unless("ENOENT")),
    );
    return link === undefined ? [] : [{ name, bytes: link.size }];
  }

  /** Gives the complete file `temporary` the name `name` as well, unless that is taken. */
  async #publish(temporary: string, name: string, bytes: number): Promise<boolean> {
    const [from, to] = [join(this.#directory, temporary), join(this.#directory, name)];
    try {
      await this.#call((calls) => called(calls, "link", [from, to]));
      return (this.#hasLinks = true);
    } catch (error) {
      if (causeOf(error) === "EEXIST") return false;
      if (!withoutLinks.has(causeOf(error))) throw error;
    }
    // `copyFile` would change the mode, which such a mount may refuse. The copy can be seen before it is
    // whole, in which case its checksums show that it is damaged.
    const file = await this.#call((calls) => createFile(calls, to).catch(unless("EEXIST")));
    if (file === undefined) return false;
    await this.#fill(file, this.#chunksOf(temporary, bytes)).catch(async (error: unknown) => {
      // On a mounted bucket, the name may have gone to another instance, whose claim must stay.
      if (!name.startsWith("claim-")) await this.remove(name).catch(ignoreError);
      throw error;
    });
    return true;
  }

  async *#chunksOf(name: string, bytes: number): AsyncGenerator<Uint8Array> {
    for (let offset = 0; offset < bytes; offset += chunkBytes) {
      yield await this.read(name, offset, Math.min(chunkBytes, bytes - offset));
    }
  }

  /** Some mounts cannot sync a directory, and leave its names to their server. */
  async #syncNames(calls: FileCalls): Promise<void> {
    await syncDirectory(this.#directory, false, calls).catch((error: unknown) => {
      if (!["EINVAL", "ENOTSUP", "ENOSYS"].includes(causeOf(error))) throw error;
    });
  }

  /** Writes `chunks` durably, and closes the file whatever happens. */
  async #fill(file: NewFile, chunks: AsyncIterable<Uint8Array> | Uint8Array[]): Promise<void> {
    const { calls, fd } = file;
    let unsyncedBytes = 0;
    try {
      for await (const chunk of chunks) {
        await this.#call(() => append(file, chunk));
        unsyncedBytes += chunk.length;
        if (unsyncedBytes < syncBytes || !this.#hasLinks) continue;
        await this.#call(() => called(calls, "fdatasync", [fd]));
        unsyncedBytes = 0;
      }
      await this.#call(() => called(calls, "fsync", [fd]));
    } finally {
      await this.#calls.take(() => this.#mount.track(called(calls, "close", [fd])));
    }
  }

  async #call<Result>(work: (calls: FileCalls) => Promise<Result>): Promise<Result> {
    if (this.#waitingCount >= waitingCountMax) {
      throw new RaftError(
        "busy",
        `${this.#directory} does not answer. See whether its volume hangs`,
      );
    }
    this.#waitingCount += 1;
    try {
      // A follower may make its first call when it becomes the leader, long after the pool has filled.
      return await this.#calls.take(() =>
        withBackupCalls((calls) => this.#mount.track(work(calls))),
      );
    } catch (cause) {
      const remedy = remedies[systemCode(cause)];
      const reason = cause instanceof RaftError ? cause.reason : messageOf(cause);
      throw new RaftError("storage_failed", remedy ? `${punctuated(reason)} ${remedy}` : reason, {
        cause,
      });
    } finally {
      this.#waitingCount -= 1;
    }
  }
}

/** A file that is being written, and where it was opened. */
interface NewFile {
  readonly calls: FileCalls;
  readonly fd: number;
}

async function createFile(calls: FileCalls, path: string): Promise<NewFile> {
  return { calls, fd: await called(calls, "open", [path, "wx", 0o640]) };
}

async function append({ calls, fd }: NewFile, bytes: Uint8Array): Promise<void> {
  for (let done = 0; done < bytes.length;) {
    const count = await called(calls, "writev", [fd, [bytes.subarray(done)], null]);
    if (count === 0) throw new Error("nothing was written");
    done += count;
  }
}

/** Returns the code of the system's error behind `error`. */
function causeOf(error: unknown): string {
  return systemCode(asError(error).cause);
}

/** Returns a handler that throws every error but the system's error `code`. */
function unless(code: string): (error: unknown) => undefined {
  return (error) => {
    if (systemCode(error) === code) return undefined;
    throw error;
  };
}
