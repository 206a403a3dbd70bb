// These limits decide what a command does, so they belong to the format, and are not options.

/** The maximum length of a key, in bytes. The minimum is one byte. */
export const keyBytesMax = 1024;

/** The longest value of format 1, and so of a plain put, in bytes. */
export const valueBytesMax: number = 1024 * 1024;

/** The longest value from format 2 on, in bytes. */
export const storedValueBytesMax: number = 1536 * 1024;

/** The longest note, in bytes. Names of users, roles and notes may be as long as keys. */
export const noteBytesMax: number = 16 * 1024;

/** The most that users, roles, alarms and notes may take together, in bytes. */
export const adminBytesMax: number = 1024 * 1024;

/** The most comparisons in a transaction, and operations in a branch. Nested ones share what is left. */
export const operationCountMax = 128;

/** The most comparisons and operations in a transaction with all its branches, at any depth. */
export const operationTotalMax = 1024;

/** The most that a transaction may return, in bytes: its keys and values, and 64 more for each key. */
export const resultBytesMax: number = 4 * 1024 * 1024;

/** A command of format 3 ends with the step by which its result has more bytes than this. */
export const sharedResultBytesMax: number = 512 * 1024;

/** The longest time to live of a lease, in milliseconds. The shortest is 1. */
export const ttlMsMax = 9e12;

/** The latest time that the group's clock can show, in milliseconds. Any end is then a safe integer. */
export const groupTimeMsMax: number = Number.MAX_SAFE_INTEGER - ttlMsMax - 1;

/** The most keys that one step ends or drops. */
export const endedKeyCountMax = 8192;
/** The most keys that a leader of this version puts into one step. So many are deleted in bulk. */
export const singleKeyCountMax = 1024;

/** How much history a group keeps for watches and older reads. The newest revision is always kept. */
export interface HistoryLimits {
  /** The maximum number of changes of keys in the history. */
  readonly countMax: number;
  /**
   * The maximum size of the history, in bytes. Each change counts as its key, plus the value that
   * it replaced, plus 256.
   */
  readonly bytesMax: number;
}

/** What a group keeps unless it is told otherwise, or has little memory or disk. */
export const historyDefault: HistoryLimits = { countMax: 100_000, bytesMax: 16 * 1024 * 1024 };

/** The newest format of commands, results, snapshots and digests that this version understands. */
export const storeFormat = 4;
