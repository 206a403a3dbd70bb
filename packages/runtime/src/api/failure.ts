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

/** The error for a state machine that threw during `work`, such as "applying log index 7". */
export function machineFailureOf(error: unknown, work: string): RaftError {
  const { reason, cause = error } = failureOf("state_machine_failed", error);
  return new RaftError("state_machine_failed", `${reason} (while ${work})`, { cause });
}

/** The error for commands that were already handed over when the replica failed: never "not-applied". */
export function interruptionOf(error: Error): RaftError {
  const code = error instanceof RaftError && error.outcome === "unknown" ? error.code : "stopped";
  return new RaftError(code, `the replica failed: ${error.message}`, { cause: error });
}
