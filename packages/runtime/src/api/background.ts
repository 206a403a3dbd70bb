import type { NodeId, RaftError } from "@quorate/core";

/** The kinds of work that a replica, or the store or host around it, does without a caller. */
export type TaskName =
  | "take-snapshot"
  | "send-snapshot"
  | "receive-snapshot"
  | "release-state"
  | "compact-log"
  | "read-log"
  | "write-log"
  | "keep-reserve"
  | "read-snapshot"
  | "record-founders"
  | "write-instance-state"
  | "report-version"
  | "upgrade-format"
  | "expire-leases"
  | "expire-keys"
  | "record-leases"
  | "raise-revision"
  | "change-members"
  | "change-catalog"
  | "open-copy"
  | "move-copy";

/** A task that keeps failing, or hangs. */
export interface FailingTask {
  /** A `TaskName`, or a name that only a later version knows. */
  readonly name: string;
  /** The member that the task is for, if any. */
  readonly peer: NodeId | undefined;
  /** How many attempts in a row have failed; 0 if the task hangs. */
  readonly failureCount: number;
  /** The message of the last error, or what a task that hangs waits for. */
  readonly reason: string;
  /** For how long the task has failed or hung, in milliseconds. */
  readonly forMs: number;
}

/** Where one task reports how it fares. */
export interface BackgroundTask {
  /**
   * Notes that an attempt has failed, and returns the pause before the next one, which grows from `retryMs`.
   * The failures are forgotten once `isWanted` returns false.
   */
  fail(error: RaftError, retryMs?: number, isWanted?: () => boolean): number;
  /** Forgets the failures, because an attempt has succeeded or none is needed any more. */
  clear(): void;
  /**
   * Returns `step`. The task counts as hanging once it has waited longer than `limitMs` for `what`. A pause
   * of the process does not make it hang.
   */
  watch<T>(what: string, limitMs: number, step: Promise<T>): Promise<T>;
}

/** The work that is done in the background of one replica. */
export interface Background {
  task(name: TaskName, peer?: NodeId): BackgroundTask;
  /** The tasks that have failed or hung for long enough to tell the user. Cheap if there are none. */
  failing(): readonly FailingTask[] | undefined;
}
