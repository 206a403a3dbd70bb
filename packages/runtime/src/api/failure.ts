import { messageOf, punctuated, RaftError } from "@quorate/core";
import { subcodeOf, withSubcode } from "./subcode.ts";

/** The coded error for a failure of a disk, a state machine or a snapshot. */
export function failureOf(
  code: "storage_failed" | "state_machine_failed" | "snapshot_failed",
  error: unknown,
): RaftError {
  if (error instanceof RaftError && error.code === code) return error;
  const message = messageOf(error);
  return new RaftError(code, message, { cause: error });
}

/** Whether a state machine says with `error` that its files are damaged. */
export function isStateDamage(error: unknown): error is RaftError {
  return subcodeOf(error) === "state_damaged";
}

/** If `error` says so, returns the error with which the replica stops, which adds the remedy. */
export function damageOf(error: unknown): RaftError | undefined {
  if (!isStateDamage(error)) return undefined;
  const reason =
    `${punctuated(error.reason)} The log cannot repair it: replace this node by one with a new id and an empty ` +
    "data directory, or restore a backup if no other member has the state";
  return withSubcode("state_damaged", new RaftError("corrupt", reason, { cause: error.cause }));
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
