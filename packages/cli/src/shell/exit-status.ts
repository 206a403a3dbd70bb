import type { ApiError } from "@quorate/client";
import { limitedMessage } from "@quorate/core";

/** The exit status of the process. Stable: scripts rely on it. */
export const exitStatus = {
  ok: 0,
  /** The request was answered: the key has no value. */
  notFound: 1,
  /** A server stopped because of an error. */
  failed: 1,
  /** A history contradicts its model. */
  illegal: 1,
  /** A replay deviates from the recording. */
  differs: 1,
  /** The request was answered: the group refuses it in its current state. Nothing was done. */
  refused: 1,
  /** A host has answered, but it is not ready, or something is wrong with the hosts. */
  unhealthy: 1,
  /** The command line is invalid. */
  usage: 2,
  /** There was no answer in time, and nothing was done. */
  unavailable: 3,
  /** A write was sent, and may or may not take effect. */
  unknown: 4,
  /**
   * The check of a history used up its budget before it could decide whether the history is
   * correct.
   */
  undecided: 4,
  /** A server stopped because its node was permanently removed from the group. */
  removed: 5,
  /** The request was answered: a condition on keys does not hold. */
  unmet: 6,
  /** A command was ended because its lock was lost. */
  lost: 7,
} as const;

/** Receives the exit status of the command that was run. */
export type Done = (status: number) => void;

/** The exit status for a failed call of the client. */
export function exitStatusOf(error: ApiError): number {
  // The new member is there, and waits to be asked for again.
  if (error.code === "catch_up_failed") return exitStatus.refused;
  if (error.outcome === "unknown") return exitStatus.unknown;
  switch (error.status) {
    case 400:
    case 401:
    case 403:
    case 413:
    case 422:
      return exitStatus.usage;
    case 404:
    case 409:
    case 412:
      return exitStatus.refused;
    default:
      return exitStatus.unavailable;
  }
}

/** Ends the command with a message for the user. */
export class CommandError extends Error {
  override readonly name = "CommandError";
  readonly status: number;

  constructor(message: string, status: number = exitStatus.usage) {
    super(limitedMessage(message));
    this.status = status;
  }
}
