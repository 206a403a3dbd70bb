import type { NodeId, RaftError } from "@quorate/core";
import type { FailingTask } from "../api/background.ts";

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
