import { atLeast, atLeastOne, refuse, within } from "./check.ts";

/** When to take snapshots, how much of the log to keep, and how to send snapshots. */
export interface SnapshotOptions {
  /**
   * How many bytes of entries to apply after one snapshot before taking the next. Has no effect if the state
   * machine has no `snapshots`. At least 1.
   *
   * @default 64 MiB
   */
  readonly snapshotEveryBytes?: number;

  /**
   * How many entries to apply after one snapshot before taking the next. At least 1.
   *
   * @default 100000
   */
  readonly snapshotEveryCount?: number;

  /**
   * How many of the last entries that a snapshot covers to keep in the log, so that followers that are
   * slightly behind can catch up without a snapshot. At least 0.
   *
   * @default 10000
   */
  readonly snapshotTailCount?: number;

  /**
   * The maximum size, in bytes, of the entries that `snapshotTailCount` keeps in the log. It must
   * not be negative.
   *
   * @default 16 MiB
   */
  readonly snapshotTailBytes?: number;

  /**
   * How many bytes of entries to keep at most for followers that need them: those that are being sent a
   * snapshot or restore one, and those that are reachable but behind; at most four million entries. A
   * follower that needs more is sent a snapshot, possibly again. At least `snapshotTailBytes`.
   *
   * These entries stay on the disk. Only a replica that has its whole log in memory, or less than 32 MiB of
   * `memoryBytesMax`, keeps no more than an eighth of that limit, and a million entries.
   *
   * @default 256 MiB, plus four times the size of the snapshot that was sent while the disk has plenty
   * of free space
   */
  readonly snapshotKeepBytesMax?: number;

  /**
   * The maximum bandwidth for sending snapshots, in bytes per second, for all followers together. At least
   * 1; `Infinity` for no limit.
   *
   * @default 64 MiB
   */
  readonly snapshotBytesPerSecond?: number;

  /**
   * How many bytes of a snapshot may be on the way to one follower, or waiting there for its disk.
   * At least `snapshotChunkBytes`.
   *
   * @default 2 MiB
   */
  readonly snapshotWindowBytes?: number;

  /**
   * The size of the chunks in which a snapshot is read, sent and written, in bytes, 1 to 1,048,576.
   *
   * @default 256 KiB
   */
  readonly snapshotChunkBytes?: number;

  /**
   * How long a follower may accept nothing of a snapshot before sending it is given up, in milliseconds, 1 to
   * 3,600,000. Delays on the sending side do not count, such as those of a state machine that pins or reads
   * its state. The receiver keeps what it has for four times as long, so that the next attempt can continue
   * from there. A snapshot function that has not returned for this long causes a finding and a warning.
   *
   * @default 30000
   */
  readonly snapshotStallMs?: number;

  /**
   * How long to wait before retrying a snapshot that could not be taken or sent, in milliseconds, 1 to
   * 3,600,000. The pause doubles with each further failure, up to eight times this value.
   *
   * @default 1000
   */
  readonly snapshotRetryMs?: number;
}

/** The snapshot options, with all defaults filled in. */
export interface CompleteSnapshotOptions extends Required<SnapshotOptions> {
  /**
   * A limit like `snapshotKeepBytesMax` on the number of entries, since small entries take more
   * memory than their bytes.
   */
  readonly snapshotKeepCountMax: number;
  /**
   * How many bytes of entries are kept beyond `snapshotKeepBytesMax`, for each byte of a snapshot that
   * was sent.
   *
   * @internal
   */
  readonly snapshotKeepPerStateByte: number;
}

const mebi = 1024 * 1024;
/** Each takes four bytes of memory, and a flight record can replay a log of this length. */
const keepCountMax = 4_000_000;

/** Fills in the defaults. Throws `invalid_options` for a value of the wrong type or range. */
export function validateSnapshotOptions(options: SnapshotOptions): CompleteSnapshotOptions {
  const tailBytes = options.snapshotTailBytes ?? 16 * mebi;
  const keepBytes = options.snapshotKeepBytesMax ?? 256 * mebi;
  const chunkBytes = options.snapshotChunkBytes ?? mebi / 4;
  const windowBytes = options.snapshotWindowBytes ?? 2 * mebi;
  const rate = options.snapshotBytesPerSecond ?? 64 * mebi;
  const chosen = {
    snapshotEveryBytes: atLeastOne("snapshotEveryBytes", options.snapshotEveryBytes ?? 64 * mebi),
    snapshotEveryCount: atLeastOne("snapshotEveryCount", options.snapshotEveryCount ?? 100_000),
    snapshotTailCount: atLeast(0, "snapshotTailCount", options.snapshotTailCount ?? 10_000),
    snapshotTailBytes: atLeast(0, "snapshotTailBytes", tailBytes),
    snapshotKeepBytesMax: atLeast(0, "snapshotKeepBytesMax", keepBytes),
    snapshotKeepCountMax: keepCountMax,
    snapshotKeepPerStateByte: options.snapshotKeepBytesMax === undefined ? 4 : 0,
    snapshotBytesPerSecond: within(1, Infinity, "snapshotBytesPerSecond", rate),
    snapshotWindowBytes: atLeastOne("snapshotWindowBytes", windowBytes),
    snapshotChunkBytes: atLeastOne("snapshotChunkBytes", chunkBytes),
    snapshotStallMs: within(1, 3_600_000, "snapshotStallMs", options.snapshotStallMs ?? 30_000),
    snapshotRetryMs: within(1, 3_600_000, "snapshotRetryMs", options.snapshotRetryMs ?? 1000),
  };
  within(1, mebi, "snapshotChunkBytes", chunkBytes);
  if (windowBytes < chunkBytes) refuse("snapshotWindowBytes must be at least snapshotChunkBytes");
  if (keepBytes < tailBytes) refuse("snapshotKeepBytesMax must be at least snapshotTailBytes");
  return chosen;
}
