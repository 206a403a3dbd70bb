import { accessSync, chmodSync } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { dirname } from "node:path";
import { Readable } from "node:stream";
import { ignoreError, messageOf, RaftError } from "@quorate/core";
import { NodeDisk, privateFileMode, storageError } from "@quorate/node";
import { allEnded, type PinnedState } from "@quorate/runtime";
import { dropCache, useCache } from "./caches.ts";
import { check } from "./check.ts";
import { Checkpoints } from "./checkpoints.ts";
import { Connection } from "./connection.ts";
import { damageIn, faultIn, isDamage, isUnopened } from "./faults.ts";
import { pinPages, preparedBy } from "./pinned.ts";
import { digestOf } from "./scan.ts";
import { bytesOf, isTiny } from "./sizes.ts";
import { threads } from "./threads.ts";

/**
 * Commits are not synced, since the log can repeat them. Unlike `OFF`, this never leaves a damaged file.
 * `FAST` clears deleted rows in the pages that stay, and the others are cut off. With `ON`, a delete would need
 * as much free space for the `-wal` file as it frees.
 */
const settings = `
  PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA checkpoint_fullfsync = ON;
  PRAGMA wal_autocheckpoint = 0; PRAGMA journal_size_limit = ${64 * 1024 * 1024}; PRAGMA secure_delete = FAST;`;

/** One open database file, which can be scanned, checked and copied while commands change it. */
export class DatabaseFile {
  readonly path: string;
  readonly connection: Connection;
  readonly checkpoints: Checkpoints;
  /** Is set to 1 to end the scans. */
  readonly #stop = new Int32Array(new SharedArrayBuffer(4));
  readonly #scans = new Set<Promise<unknown>>();
  /** To close any descriptor of a file ends the process's locks on it, so pinned states leave theirs here. */
  readonly #spare: FileHandle[] = [];
  /** Damage, or the first sync that has failed. A later sync would succeed, although the writes were dropped. */
  #failure: RaftError | undefined;

  /** Creates the file if there is none. Throws `corrupt` or `storage_failed`. */
  constructor(path: string) {
    this.path = path;
    this.connection = connect(path);
    this.checkpoints = new Checkpoints(this.connection, path, (cause) => this.#fail(cause));
  }

  /** Throws `storage_failed` once a sync has failed, and `corrupt` once damage was found. */
  use(): Connection {
    if (this.#failure !== undefined) throw this.#failure;
    useCache(this.connection.database);
    return this.connection;
  }

  async sync(): Promise<void> {
    const wal = await open(`${this.path}-wal`, "r+").catch((cause: unknown) => {
      throw storageError(`open ${this.path}-wal`, cause);
    });
    try {
      await wal.datasync().finally(() => wal.close());
      await new NodeDisk(dirname(this.path)).syncDirectory();
    } catch (error) {
      throw isUnopened(error) ? error : this.#fail(error);
    }
    if (this.#failure !== undefined) throw this.#failure;
  }

  async digest(): Promise<Uint8Array | undefined> {
    const { database } = this.use();
    try {
      return isTiny(database) ? digestOf(database) : await this.#scanOnThread();
    } catch (error) {
      if (isDamage(error)) throw this.#fail(error);
      return ignoreError(error);
    }
  }

  /** Rejects with `corrupt` if the file is damaged, and with another error if that cannot be found out. */
  async check(): Promise<void> {
    const removeReader = this.checkpoints.addReader();
    try {
      this.checkpoints.scope.checkOpen();
      await check(this.use().database, this.checkpoints.scope);
    } catch (error) {
      throw isDamage(error) ? this.#fail(error) : error;
    } finally {
      removeReader();
    }
  }

  async pin(): Promise<PinnedState> {
    const { database } = this.use();
    // The connection would go on reading a file that was deleted.
    for (const ending of ["", "-wal"]) accessSync(this.path + ending);
    if (isTiny(database)) {
      await this.check();
      const bytes = database.serialize();
      return { chunks: () => Readable.from([bytes]), release: () => Promise.resolve() };
    }
    const handle = this.#spare.pop() ?? (await open(this.path, "r"));
    const giveBack = async () => (database.isOpen ? this.#spare.push(handle) : handle.close());
    return preparedBy(
      () => this.check(),
      await pinPages(this.path, handle, giveBack, this.checkpoints),
    );
  }

  async close(): Promise<void> {
    Atomics.store(this.#stop, 0, 1);
    await allEnded(this.#scans);
    await this.checkpoints.finish().catch(ignoreError);
    dropCache(this.connection.database);
    this.connection.database.close();
    await allEnded(this.#spare.splice(0).map((handle) => handle.close()));
  }

  /** Resolves with undefined if all threads are busy, or a commit has come before the thread's read transaction. */
  async #scanOnThread(): Promise<Uint8Array | undefined> {
    if (threads.scans.isBusy) return undefined;
    const { path, checkpoints } = this;
    const { commitCount } = checkpoints;
    const isExact = Promise.withResolvers<boolean>();
    const onBegun = (): void => isExact.resolve(checkpoints.commitCount === commitCount);
    const scan = threads.scans
      .run({ kind: "scan", path, stop: this.#stop }, onBegun)
      .finally(checkpoints.addReader());
    this.#scans.add(scan);
    void checkpoints.holdFor(Promise.race([isExact.promise, scan]));
    const digest = await scan.finally(() => this.#scans.delete(scan));
    return (await isExact.promise) ? digest : undefined;
  }

  #fail(cause: unknown): RaftError {
    const reason = `the database ${this.path} may have lost writes: ${messageOf(cause)}`;
    return (this.#failure ??= isDamage(cause)
      ? damageIn(this.path, cause)
      : new RaftError("storage_failed", reason, { cause }));
  }
}

function connect(path: string): Connection {
  let connection: Connection | undefined;
  try {
    connection = new Connection(path);
    // Only a file without pages can get this setting.
    const first = bytesOf(connection.database) === 0 ? "PRAGMA auto_vacuum = INCREMENTAL;" : "";
    connection.database.exec(first + settings);
    connection.guard();
  } catch (cause) {
    connection?.database.close();
    throw faultIn(path, cause);
  }
  try {
    for (const ending of ["", "-wal", "-shm"]) chmodSync(path + ending, privateFileMode);
  } catch (error) {
    // The files may be another user's, or the file system may have no modes. Their folder is private too.
    ignoreError(error);
  }
  return connection;
}
