import { messageOf, RaftError } from "@quorate/core";

/** The coded error for a failure of a disk, a state machine or a snapshot. */
export function failureOf(
  code: "storage_failed" | "state_machine_failed" | "snapshot_failed",
  error: unknown,
): RaftError {
  if (error instanceof RaftError && error.code === code) return error;
  const message = messageOf(error);
  return new RaftError(code, message, { cause: error });
}

/** The error for commands that were already handed over when the replica failed: never "not-applied". */
export function interruptionOf(error: Error): RaftError {
  const code = error instanceof RaftError && error.outcome === "unknown" ? error.code : "stopped";
  return new RaftError(code, `the replica failed: ${error.message}`, { cause: error });
}
