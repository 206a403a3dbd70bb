/** The time from a write to the next check of the files, and between two checks, in milliseconds. */
export const fileCheckMs = 1000;

/** What a replica has found out about files of its log that somebody has deleted or moved. */
export interface FileTrouble {
  /** The name of one of the files, and how many there are. */
  readonly name: string;
  readonly count: number;
  /** Whether it is certain that a needed file was deleted. The replica then takes no part in its group. */
  readonly isDeleted: boolean;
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
   * Called once files are proved to be deleted. The replica waits for it before it makes sure that its saved
   * state still exists, and fails. Must not reject.
   */
  onDeleted: (() => Promise<unknown>) | undefined;
  /**
   * Examines the files now, for a caller that is about to discard the replica's state. If they were deleted,
   * this resolves only when the replica has ended, which it does once its state is safe. Never rejects.
   */
  check(): Promise<void>;
  /**
   * Checks nothing more, since the replica is being closed, or its process is ending. If files were deleted, it
   * returns a promise that resolves when the replica has ended, after a last attempt to save its state.
   */
  finish(): Promise<void> | undefined;
}
