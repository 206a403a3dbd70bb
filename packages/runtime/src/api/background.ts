import type { NodeId } from "@quorate/core";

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
