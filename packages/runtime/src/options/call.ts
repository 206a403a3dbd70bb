import { isSafe, RaftError, shown, shownForNumber, type Status, type Term } from "@quorate/core";
import { abortedUntouched, isSignal } from "./abort-signal.ts";
import type { CallOptions, ChangeOptions, TermOption } from "../api/replica.ts";

/**
 * The key of an option of proposals. It is a symbol, so that a user's proposer can still send its options
 * to another thread.
 */
export const onRepeat: unique symbol = Symbol("onRepeat");

/** The options of a proposal, with those that only a companion uses. */
export interface ProposalOptions extends CallOptions, TermOption {
  /** Whether the command may pass those that its leader delays under backpressure, since it depends on none of them. */
  readonly overtakes?: boolean;
  /**
   * Whether the library itself has made the call. The options are then valid, and the bytes of the command
   * never change, so that a follower need not copy them.
   */
  readonly isInternal?: boolean;
  /**
   * Declares that the command does no harm if it is in the log twice. The replica then repeats it after a
   * lost attempt, ahead of later commands, and calls this function with the error of that attempt. An error
   * of the proposal describes only its last attempt.
   */
  readonly [onRepeat]?: ((loss: RaftError) => void) | undefined;
}

/** The options of a call that has none. They need no check. */
export const noOptions: ProposalOptions = {};

/** The timeout of a call if neither the call nor an option gives one, in milliseconds. */
export const defaultCallTimeoutMs = 5000;

/** The longest timeout of a call, in milliseconds: the limit of timers on every platform. */
export const callTimeoutMsMax = 0x7fff_ffff;

/**
 * Returns the error for `options` that no replica could accept, whatever its state. Returns
 * undefined if the options are valid and their signal has not aborted.
 */
export function checkCallOptions(options: CallOptions & TermOption): RaftError | undefined {
  if (options === noOptions) return undefined;
  if (typeof options !== "object" || options === null) {
    return invalid(`options must be an object, such as { timeoutMs: 5000 }: got ${shown(options)}`);
  }
  const { timeoutMs, signal, ifTerm } = options;
  const isTimeout = typeof timeoutMs === "number" && timeoutMs > 0 && timeoutMs <= callTimeoutMsMax;
  if (timeoutMs !== undefined && !isTimeout) {
    const range = `a number of more than 0 and at most ${callTimeoutMsMax}`;
    return invalid(`timeoutMs must be ${range}: got ${shownForNumber(timeoutMs)}`);
  }
  if ("ifTerm" in options && !isSafe(ifTerm)) {
    return invalid(`ifTerm must be the number of a term: got ${shownForNumber(ifTerm)}`);
  }
  if (signal === undefined) return undefined;
  if (!isSignal(signal)) return invalid("signal must be an AbortSignal");
  return checkNotAborted(options);
}

/** Throws `invalid_argument` if `options` have an `ifIndex` that is no index, even one that is undefined. */
export function checkIfIndex(options: Pick<ChangeOptions, "ifIndex">): void {
  if (!("ifIndex" in Object(options)) || isSafe(options.ifIndex)) return;
  throw invalid(`ifIndex must be an index: got ${shownForNumber(options.ifIndex)}`);
}

/** Returns the error for a call whose signal has aborted before it began. */
export function checkNotAborted({ signal }: CallOptions): RaftError | undefined {
  if (!signal?.aborted) return undefined;
  return abortedUntouched("aborted before the call began", signal.reason);
}

/** Returns the error for a command with `ifTerm`, unless `node` leads in that term. */
export function checkTerm(
  node: Pick<Status, "id" | "role" | "term" | "leader">,
  ifTerm: Term,
): RaftError | undefined {
  return node.role === "leader" && node.term === ifTerm ? undefined : notLeaderOf(node, ifTerm);
}

/** The error for a command whose `ifTerm` does not hold. */
export function notLeaderOf(
  { id, leader }: Pick<Status, "id" | "leader">,
  ifTerm: Term,
): RaftError {
  const reason = `node ${id} does not lead term ${ifTerm}, which the option ifTerm demands`;
  return new RaftError("not_leader", reason, { leader });
}

/** The error for an invalid option of a call. */
export function invalid(message: string): RaftError {
  return new RaftError("invalid_argument", message);
}
