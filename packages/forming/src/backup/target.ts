import { hasCode, messageOf, RaftError } from "@quorate/core";
import {
  type AbortSignalLike,
  type Clock,
  type Context,
  currentContext,
  refuse,
  Scope,
} from "@quorate/runtime";
import type { DiskFile } from "@quorate/wal";
import { checkShape, flag, listOf, objectOf, text, whole } from "@quorate/wire";
import { backupTimes } from "./limits.ts";

/**
 * A place for the backups of one group: a flat set of files that never change. All instances must reach the
 * same files, and each call must see the effects of all calls that have finished. A method that cannot do its
 * work must reject, and never answer as if there were no files, or a new group would start without the data.
 *
 * The methods run on the application's thread, which runs no asynchronous code after `process.exit()` or an
 * uncaught exception. So close the store before the process exits, or the final backup fails with a warning.
 *
 * A call that has not ended after 10 seconds, or later for a large file, counts as failed. Failed calls are
 * tried again.
 */
export interface BackupTarget {
  /** Returns the names and lengths of all files, in any order. Rejects if it has got only a part of them. */
  list(): Promise<readonly { readonly name: string; readonly bytes: number }[]>;
  /** Returns `length` bytes of a file, from `offset` on. The range lies within the file, and is not empty. */
  read(name: string, offset: number, length: number): Promise<Uint8Array>;
  /**
   * Stores `chunks`, which have `bytes` bytes in all, as a new file, and returns true once that is durable.
   * Returns false, and changes nothing, if the name is taken: of several calls with one name, only one may
   * succeed. The file must appear whole, or not at all.
   */
  create(name: string, chunks: AsyncIterable<Uint8Array>, bytes: number): Promise<boolean>;
  /** Removes a file, if it exists. */
  remove(name: string): Promise<void>;
}

/** A file as a target lists it. */
export type ListedFile = Awaited<ReturnType<BackupTarget["list"]>>[number];

/** Whether `value`, which may come from JavaScript, has the methods of a target. */
export function isBackupTarget(value: unknown): value is BackupTarget {
  if (typeof value !== "object" || value === null) return false;
  return ["list", "read", "create", "remove"].every(
    (name) => typeof Reflect.get(value, name) === "function",
  );
}

const listing = listOf(objectOf<ListedFile>({ name: text, bytes: whole }), 1_000_000);

/** The failure of a call of the target, as opposed to a refusal by the rules for its use. */
class TargetError extends RaftError {}

/** Whether `error` is an outage, which may pass. A target that is `closed` has ended with its application. */
export function isOutage(error: unknown): boolean {
  return error instanceof TargetError && !hasCode(error.cause, "closed");
}

/**
 * A target whose calls have deadlines, and whose results are checked. Whatever goes wrong in the target
 * rejects as `unavailable`, so that it is never mistaken for a damaged file. Once `signal` has aborted, all
 * calls reject with `closed`.
 */
export class GuardedTarget implements BackupTarget {
  readonly #target: BackupTarget;
  readonly #clock: Clock;
  readonly #context: Context;
  readonly #scope: Scope;

  constructor(target: BackupTarget, clock: Clock, signal: AbortSignalLike) {
    this.#target = target;
    this.#clock = clock;
    this.#context = currentContext(clock);
    this.#scope = new Scope(clock, signal);
  }

  list(): Promise<readonly ListedFile[]> {
    return this.#call("be listed", async () =>
      checkShape(await this.#target.list(), "the result of list", listing, refuse),
    );
  }

  read(name: string, offset: number, length: number): Promise<Uint8Array> {
    return this.#call(`read ${name}`, async () => {
      const bytes: unknown = await this.#target.read(name, offset, length);
      if (!ArrayBuffer.isView(bytes) || bytes.byteLength !== length) {
        refuse(`read must return the ${length} bytes that were asked for`);
      }
      // The readers of snapshots change what they get, and a target may have returned its own memory.
      return new Uint8Array(bytes.buffer, bytes.byteOffset, length).slice();
    });
  }

  async create(name: string, chunks: AsyncIterable<Uint8Array>, bytes: number): Promise<boolean> {
    const clock = this.#clock;
    const progress = { movedAt: clock.now(), isOver: false };
    async function* watched(): AsyncGenerator<Uint8Array> {
      for await (const chunk of chunks) {
        if (progress.isOver) throw new RaftError("closed", "the backup was given up");
        progress.movedAt = clock.now();
        yield chunk;
      }
    }
    const create = async (): Promise<boolean> => {
      const isNew = await this.#target.create(name, watched(), bytes);
      return checkShape(isNew, "the result of create", flag, refuse);
    };
    // A target may take all chunks at once, and store them afterwards.
    const silenceMs = backupTimes.call + Math.floor(bytes / 2 ** 20) * backupTimes.mebibyte;
    try {
      return await this.#call(`store ${name}`, create, () => progress.movedAt + silenceMs);
    } finally {
      progress.isOver = true;
    }
  }

  remove(name: string): Promise<void> {
    return this.#call(`remove ${name}`, async () => this.#target.remove(name));
  }

  /** Returns a listed file in the form that the readers of snapshots take. */
  open({ name, bytes }: ListedFile): DiskFile {
    const readOnly = (): Promise<never> =>
      Promise.reject(new RaftError("invalid_argument", "a backup is never changed"));
    return {
      size: async () => bytes,
      read: async (offset, length) => {
        const count = Math.min(length, bytes - offset);
        return count > 0 ? this.read(name, offset, count) : new Uint8Array(0);
      },
      write: readOnly,
      sync: readOnly,
      writeSynced: readOnly,
      truncate: readOnly,
      close: async () => {},
    };
  }

  /** `what` completes "the backup target cannot …". `endAt` returns the deadline, which may move. */
  async #call<Result>(
    what: string,
    work: () => Promise<Result>,
    endAt?: () => number,
  ): Promise<Result> {
    const [scope, beganAt] = [this.#scope, this.#clock.now()];
    const leftMs = (): number => (endAt?.() ?? beganAt + backupTimes.call) - this.#clock.now();
    const failure = (reason: string, cause?: unknown): RaftError =>
      new TargetError("unavailable", `the backup target cannot ${what}: ${reason}`, { cause });
    if (!scope.isRunning) throw closed();
    const working = this.#context(work).then(
      (result) => ({ result }),
      (cause: unknown) => {
        throw failure(cause instanceof RaftError ? cause.reason : messageOf(cause), cause);
      },
    );
    do {
      const done = await scope.within(leftMs(), working);
      if (done !== undefined) return done.result;
    } while (scope.isRunning && leftMs() > 0);
    if (!scope.isRunning) throw closed();
    const seconds = Math.round((this.#clock.now() - beganAt) / 1000);
    throw failure(
      `it has not answered in ${seconds} s. See whether this instance can reach it, ` +
        "through its proxy if it has one",
    );
  }
}

function closed(): RaftError {
  return new RaftError("closed", "the instance is closed");
}
