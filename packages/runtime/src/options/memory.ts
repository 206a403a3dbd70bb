import type { BufferPort } from "../api/buffers.ts";
import { entryMemoryBytes } from "@quorate/core";
import { atLeast, atLeastOne, refuse } from "./check.ts";
import type { CompleteSnapshotOptions } from "./snapshots.ts";

/** How much memory a replica may use. */
export interface MemoryOptions {
  /**
   * How many bytes the state and the log may take in memory together, at least 1.
   *
   * While it is the log that fills this limit, commands wait for a snapshot, at most until their
   * timeout. Once the state fills it, commands are refused as `busy` unless they free memory (see
   * `StateMachine.frees`). Other calls continue, and so do commands that were already accepted.
   * Snapshots are taken more often if necessary, so that the log takes only a small part of the
   * limit.
   *
   * @default no limit
   */
  readonly memoryBytesMax?: number | undefined;

  /**
   * How many entries the log may have in memory before commands wait for a snapshot. Each entry is
   * an object, so this limit protects a heap that is much smaller than `memoryBytesMax`. Has no
   * effect if the state machine has no `snapshots`. At least 1.
   *
   * @default no limit; on Node.js, as many as take an eighth of the heap
   */
  readonly logCountMax?: number | undefined;

  /**
   * Returns whether the process has almost no memory left, whatever the replica has counted.
   * Commands then wait or are refused as they do at `memoryBytesMax`. Called at every tick, and
   * after each mebibyte of commands. Must not throw.
   *
   * @default the memory of the process is not checked
   */
  readonly isMemoryFull?: (() => boolean) | undefined;

  /**
   * Called with the sizes of the state and the log whenever they are measured, for replicas that
   * share a limit.
   *
   * @default nothing is called
   * @internal
   */
  readonly onMemoryUse?:
    | ((stateBytes: number, logBytes: number, cacheBytes: number) => void)
    | undefined;

  /**
   * How much memory the applied entries of the log may take, in bytes, at least 0. Older ones are read from
   * the disk when they are needed. Beyond 512 KiB, only a leader keeps them, for followers that lack them.
   *
   * @default 4 MiB
   * @internal
   */
  readonly logTailBytes?: number | undefined;

  /**
   * Frees the buffers of commands, if the state machine keeps none.
   *
   * @default all buffers are left to the garbage collector
   * @internal
   */
  readonly buffers?: BufferPort | undefined;
}

/** The option `logTailBytes`, or its default. Throws `invalid_options`. */
export function logTailBytesOf({ logTailBytes = 4 * 1024 * 1024 }: MemoryOptions): number {
  return atLeast(0, "logTailBytes", logTailBytes);
}

/** The options for memory, with all defaults filled in. */
export interface CompleteMemoryOptions {
  /** @internal */
  readonly onMemoryUse?: MemoryOptions["onMemoryUse"];
  /** The limit on memory in bytes, or `Infinity` for no limit. */
  readonly memoryBytesMax: number;
  /** The limit on entries in memory, or undefined for no limit. */
  readonly logCountMax?: number | undefined;
  readonly isMemoryFull: () => boolean;
}

/** Fills in the defaults. Throws `invalid_options` for a value of the wrong type or range. */
export function validateMemoryOptions(options: MemoryOptions): CompleteMemoryOptions {
  const { memoryBytesMax: bytesMax, logCountMax, isMemoryFull = () => false } = options;
  if (typeof isMemoryFull !== "function") refuse("isMemoryFull must be a function");
  return {
    memoryBytesMax: bytesMax === undefined ? Infinity : atLeastOne("memoryBytesMax", bytesMax),
    logCountMax: logCountMax === undefined ? undefined : atLeastOne("logCountMax", logCountMax),
    isMemoryFull,
    ...(options.onMemoryUse && { onMemoryUse: options.onMemoryUse }),
  };
}

/** The share of the memory that the log may take between two snapshots, and what it keeps after one. */
const everyShare = 1 / 8;
const tailShare = 1 / 16;
/** How many entries are kept for followers at most, if they are kept in memory. */
const keptInMemoryCountMax = 1_000_000;

/** How much of the log may be in memory between two snapshots. */
function logShareOf({ memoryBytesMax, logCountMax = Infinity }: CompleteMemoryOptions) {
  const bytes = Math.floor(memoryBytesMax * everyShare);
  return { bytes, count: Math.floor(Math.min(bytes / entryMemoryBytes, logCountMax / 2)) };
}

/**
 * Limits the snapshot options so that the log leaves most of the memory to the state, however small
 * its entries are.
 */
export function withinMemory(
  options: CompleteSnapshotOptions,
  memory: CompleteMemoryOptions,
): CompleteSnapshotOptions {
  const { memoryBytesMax: bytesMax, logCountMax = Infinity } = memory;
  const { bytes: everyBytes, count: everyCount } = logShareOf(memory);
  const tailBytes = Math.floor(bytesMax * tailShare);
  const tailCount = Math.floor(Math.min(tailBytes / entryMemoryBytes, logCountMax / 4));
  return {
    ...options,
    snapshotEveryBytes: Math.max(1, Math.min(options.snapshotEveryBytes, everyBytes)),
    snapshotEveryCount: Math.max(1, Math.min(options.snapshotEveryCount, everyCount)),
    snapshotTailBytes: Math.min(options.snapshotTailBytes, tailBytes),
    snapshotTailCount: Math.min(options.snapshotTailCount, tailCount),
  };
}

/**
 * Limits the log that is kept for followers, if that log takes memory. Usually it takes next to none, because
 * all but `logTailBytes` of it are on the disk only.
 */
export function keptWithinMemory(
  options: CompleteSnapshotOptions & CompleteMemoryOptions & { readonly logTailBytes: number },
): CompleteSnapshotOptions {
  const { bytes, count } = logShareOf(options);
  const tailCount = Math.floor(options.logTailBytes / entryMemoryBytes);
  if (tailCount < Infinity && tailCount <= count) return options;
  return {
    ...options,
    snapshotKeepBytesMax: Math.min(options.snapshotKeepBytesMax, bytes),
    snapshotKeepCountMax: Math.min(keptInMemoryCountMax, count),
    snapshotKeepPerStateByte: 0,
  };
}
