// This is the only file that draws conclusions from the words of Quorate's own errors. Frames, HTTP answers,
// a status and the port for networks carry an error as text, and the sender may be of any release. The
// releases read these words too, so the words are part of the protocol and must never change.
import { type ErrorCode, type NodeId, RaftError, type RaftErrorOptions } from "@quorate/core";
import { type Subcode, withSubcode } from "./subcode.ts";

/** How the reason of every refusal for lack of memory begins. */
export const noMemory = "there is no memory for this command";

/** How the reason begins if a command is refused because it would displace a recent idempotency key. */
export const noKeySpace = "there is no space for another idempotency key or session";

/** By these words, a replica tells a blocked process from one that has ended. */
export const blockedPeer = "the peer's process may be blocked";

/** What a task is said to wait for while the state machine's `pin` hangs. */
export const pinWait = "`pin` to return";

/** The subcode of an error that another process has answered with. */
export function subcodeOfPeer(code: string, reason: string): Subcode | undefined {
  if (code === "busy" && reason.startsWith(noMemory)) return "no_memory";
  return code === "busy" && reason.startsWith(noKeySpace) ? "no_key_space" : undefined;
}

/** Creates the error that another process has answered with, including its subcode. */
export function errorOfPeer(
  code: ErrorCode,
  reason: string,
  options?: RaftErrorOptions,
): RaftError {
  return withSubcode(subcodeOfPeer(code, reason), new RaftError(code, reason, options));
}

/** Whether `message`, which a status gives for a failure, is that of an error with `code`. */
export function beginsWithCode(message: string, code: ErrorCode): boolean {
  return message.startsWith(`${code}: `);
}

/**
 * Whether `text` gives a refusal as the reason for a missing connection. Both nodes then run and reach
 * each other.
 */
export function namesRefusal(text = ""): boolean {
  return /(?:^|: )(?:wrong_identity|unauthenticated|unsupported_version): /.test(text);
}

/** Whether `text` says that another node than the expected one has answered at an address. */
export function namesWrongRecipient(text: string): boolean {
  return text.includes("wrong_recipient");
}

/** Whether the reason for a missing connection says that the peer's process still exists. */
export function namesBlockedPeer(lostReason = ""): boolean {
  return lostReason.includes(blockedPeer);
}

/** The node that is refused for having lost its log, if that is the reason for a missing connection. */
export function nodeWithOtherLog(lostReason = ""): NodeId | undefined {
  const match = /node (\d+) has a different log from the one it had before/.exec(lostReason);
  return match === null ? undefined : Number(match[1]);
}

/** Whether the `failure` in a status says that the logs have diverged, as opposed to the states. */
export function namesOtherHistory(failure: string): boolean {
  return failure.includes("different histories");
}
