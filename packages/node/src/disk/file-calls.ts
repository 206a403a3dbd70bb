// Node.js makes the calls of `node:fs` on a pool of four threads, which all threads of a process share. An
// application can fill that pool, for example by hashing passwords. So the thread of a store has threads of
// its own for files: see docs/internals/store.md.
//
// A descriptor may be used only by the thread that opened it, because Node.js closes a thread's descriptors
// when that thread ends, and their numbers are then used again.
import fs from "node:fs";
import { parseFileName } from "@quorate/wal";
import { PoolWatch } from "./pool-watch.ts";

/** What is used of `fs.Stats`. */
interface FileStats {
  readonly size: number;
  readonly mtimeMs: number;
  readonly nlink: number;
  readonly dev: number;
  readonly ino: number;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  isFile(): boolean;
}

/** The functions of `node:fs` that a member uses. A read or a write may take only some of the bytes. */
interface FileFunctions {
  open(path: string, flags: string | number, mode: number): number;
  close(fd: number): void;
  read(fd: number, into: Uint8Array, start: number, length: number, position: number): number;
  write(fd: number, from: Uint8Array, start: number, length: number, position: number): number;
  writev(fd: number, chunks: readonly Uint8Array[], position: number | null): number;
  fdatasync(fd: number): void;
  fsync(fd: number): void;
  ftruncate(fd: number, size: number): void;
  fstat(fd: number): FileStats;
  stat(path: string): FileStats;
  lstat(path: string): FileStats;
  statfs(path: string): Omit<fs.StatsFs, "frsize"> & { readonly frsize?: number };
  readdir(
    path: string,
    options: { withFileTypes: boolean },
  ): (string | { name: string; isFile(): boolean })[];
  access(path: string, mode: number): void;
  readlink(path: string): string;
  fchown(fd: number, uid: number, gid: number): void;
  lchown(path: string, uid: number, gid: number): void;
  link(from: string, to: string): void;
  rename(from: string, to: string): void;
  unlink(path: string): void;
}

/** The name of a function of `node:fs`, its arguments, and its result. */
export type CallName = keyof FileFunctions;
/** See `CallName`. */
export type ArgumentsOf<Name extends CallName> = Parameters<FileFunctions[Name]>;
/** See `CallName`. */
export type ResultOf<Name extends CallName> = ReturnType<FileFunctions[Name]>;

/** A callback as `node:fs` calls it. For no error, Deno passes `undefined`. */
export type FileCallback<Result> = (
  error: NodeJS.ErrnoException | null | undefined,
  result: Result,
) => void;

/** Makes calls of the file system without blocking. A descriptor is valid only where it was opened. */
export interface FileCalls {
  /** Whether only shared memory reaches the system as it is. Other memory is copied on the way. */
  readonly needsSharedMemory: boolean;
  call<Name extends CallName>(
    name: Name,
    args: ArgumentsOf<Name>,
    done: FileCallback<ResultOf<Name>>,
  ): void;
}

/** Makes a call, and rejects with what `explain` makes of its error. */
export function called<Name extends CallName>(
  calls: FileCalls,
  name: Name,
  args: ArgumentsOf<Name>,
  explain: (error: NodeJS.ErrnoException) => Error = (error) => error,
): Promise<ResultOf<Name>> {
  return new Promise((done, fail) => {
    calls.call(name, args, (error, result) => (error ? fail(explain(error)) : done(result)));
  });
}

/** Measures how long the calls of `poolCalls` wait for a thread. */
export const poolWatch: PoolWatch = new PoolWatch();

/** The option `poolWaitMs` of a replica that keeps its log in files. */
export function poolWaitMs(): number | undefined {
  return poolWatch.waitMs();
}

/** The calls of `node:fs` itself, which wait for the thread pool. */
export const poolCalls: FileCalls = {
  needsSharedMemory: false,
  call(name, args, done) {
    const onEnded: typeof done = (error, result) => {
      poolWatch.callCount -= 1;
      done(error, result);
    };
    Reflect.apply(fs[name], fs, [...args, onEnded]);
    poolWatch.callCount += 1;
  },
};

/** A thread that makes calls of the file system, one at a time. It starts when it is first asked for. */
export interface FileThread {
  /** The error of the last attempt to start the thread, if that has failed for want of descriptors. */
  readonly lackOfDescriptors: Error | undefined;
  /** Returns the calls of the thread, unless it is not running yet, or cannot start. */
  current(): FileCalls | undefined;
  /**
   * Waits while the thread starts, and then calls `work` with what `current` returns. A thread that may end
   * does not end during `work`, or while a file is open on it.
   */
  use<Result>(work: (calls: FileCalls | undefined) => Promise<Result>): Promise<Result>;
}

/**
 * The threads of a member. Each kind of work has one, so that no kind waits for a slow call of another.
 *
 * On a disk with free space, an append never waits for `bulk`, and a read of old entries never waits for `log` or
 * `data`, with two exceptions. A segment that a start has found has its first handle on `bulk`, and the
 * append that leaves it waits until that is closed. After a failed call, reads can wait until `data` has
 * listed the directory.
 *
 * The append that begins a segment waits for `data` only if that segment is not prepared yet. But snapshots
 * and removals end with a sync of the directory on `data`. That can wait for up to three syncs of the file
 * that is being prepared, and the next segment can wait for it, or for the removal of a kept file.
 *
 * A thread takes about 6 MiB. So `bulk` and `backup`, which most members seldom need, end when they are idle.
 * While the member opens, and whenever `bulk` cannot start, its work is done on `data`.
 *
 * The lock of the directory, the search for local instances, certificates and `dns.lookup` use the pool.
 */
export interface FileThreads {
  /** For the appends to the log. */
  readonly log: FileThread;
  /** For snapshots, for reading old entries, and for removing segments. */
  readonly bulk: FileThread | undefined;
  /** For all else in the data directory, such as the reserve and the preparation of segments. */
  readonly data: FileThread;
  /** For a backup directory, whose mount may hang. */
  readonly backup: FileThread;
}

let ownThreads: FileThreads | undefined;

/** Lets all disks and backup directories of the current thread use `threads`, or else the pool again. */
export function useFileThreads(threads: FileThreads | undefined): void {
  ownThreads = threads;
}

/**
 * Returns the calls for a data directory: those of its thread if that runs, and otherwise the pool's. The
 * thread starts while its member opens, which needs the pool anyway, and so need not wait for it.
 */
export function dataCalls(): FileCalls {
  return ownThreads?.data.current() ?? poolCalls;
}

/** Does `work` with the calls for the file `name`. The temporary file of a segment is being prepared for the log. */
export function withCallsOfFile<Result>(
  name: string,
  work: (calls: FileCalls) => Promise<Result>,
): Promise<Result> {
  const parsed = parseFileName(name);
  const isBulk = parsed !== undefined && (parsed.kind === "snap" || !parsed.isTemporary);
  const bulk = isBulk ? ownThreads?.bulk : undefined;
  return bulk === undefined ? work(dataCalls()) : bulk.use((calls) => work(calls ?? dataCalls()));
}

/**
 * Does `work` with the calls for a backup directory: those of its thread, or the pool's if there is none.
 * Without descriptors, `work` would fail too, and in a full pool it would first hold up all later calls.
 */
export function withBackupCalls<Result>(
  work: (calls: FileCalls) => Promise<Result>,
): Promise<Result> {
  const thread = ownThreads?.backup;
  if (thread === undefined) return work(poolCalls);
  return thread.use(async (calls) => {
    if (calls === undefined && thread.lackOfDescriptors) throw thread.lackOfDescriptors;
    return work(calls ?? poolCalls);
  });
}

/** Resolves with the calls of the log's thread once that runs, if there is such a thread. It never ends. */
export async function logCalls(): Promise<FileCalls | undefined> {
  return ownThreads?.log.use(async (calls) => calls);
}
