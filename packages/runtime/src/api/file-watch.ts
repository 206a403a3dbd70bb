/** The time from a write to the next check of the files, and between two checks, in milliseconds. */
export const fileCheckMs = 1000;

/** The name of the folder that a state machine gets in the directory of its log. */
export const machineFolderName = "state-machine";

/** For each durable state machine in such a folder, a function that tells whether its files were deleted. */
export const machineFolders: WeakMap<object, () => Promise<boolean>> = new WeakMap();

/** What a replica has found out about files of its log that somebody has deleted or moved. */
export interface FileTrouble {
  /** The name of one of the files, and how many there are. */
  readonly name: string;
  readonly count: number;
  /** Whether the replica has given up its log, and takes no more part in its group. */
  readonly isDeleted: boolean;
  /** Whether the replica mends its log, so that the log no longer needs the files. */
  readonly isMended?: boolean | undefined;
  /** Whether the replica cannot save its state, since the state machine has no snapshots of the kind `memory`. */
  readonly savesNothing?: boolean | undefined;
  /** Why the last attempt to save the state has failed, if it has. */
  readonly saveFailure?: string | undefined;
  /** The file in which the state was saved, if it was. */
  readonly savedPath?: string | undefined;
}

/** Watches that the files of a replica's log are still there. */
export interface FileWatch {
  /** Undefined while all is well. */
  readonly trouble: FileTrouble | undefined;
  /**
   * Called once the replica has given up its log. The replica waits for it before it makes sure that its saved
   * state still exists, and fails. Must not reject.
   */
  onDeleted: (() => Promise<unknown>) | undefined;
  /**
   * Examines the files now, for a caller that is about to discard the replica's state. If they are missing,
   * this resolves only when the log is mended, or the replica has ended, which it does once its state is safe.
   * Never rejects.
   */
  check(): Promise<void>;
  /**
   * Like `check`, for a replica that is being closed, or whose process is ending. Its next attempt to save its
   * state is the last. Returns undefined if the replica has nothing to lose.
   */
  finish(): Promise<void> | undefined;
}
