import { RaftError, shown, shownForNumber } from "@quorate/core";
import { encodeUtf8 } from "@quorate/wire";
import { abortedUntouched, isSignal } from "./abort-signal.ts";
import type { CallOptions } from "../api/replica.ts";

/** The options of a proposal, with one that only a companion uses. */
export interface ProposalOptions extends CallOptions {
  /** Whether the command may pass those that its leader holds back, since it depends on none of them. */
  readonly overtakes?: boolean;
}
import { callTimeoutMsMax } from "./replica.ts";

/**
 * Returns the error for `options` that no replica could accept, whatever its state. Returns
 * undefined if the options are valid and their signal has not aborted.
 */
export function checkCallOptions(options: CallOptions): RaftError | undefined {
  if (typeof options !== "object" || options === null) {
    return invalid(`options must be an object, such as { timeoutMs: 5000 }: got ${shown(options)}`);
  }
  const { timeoutMs, signal } = options;
  const isTimeout = typeof timeoutMs === "number" && timeoutMs > 0 && timeoutMs <= callTimeoutMsMax;
  if (timeoutMs !== undefined && !isTimeout) {
    const range = `a number of more than 0 and at most ${callTimeoutMsMax}`;
    return invalid(`timeoutMs must be ${range}: got ${shownForNumber(timeoutMs)}`);
  }
  if (signal === undefined) return undefined;
  if (!isSignal(signal)) return invalid("signal must be an AbortSignal");
  if (!signal.aborted) return undefined;
  return abortedUntouched("aborted before the call began", signal.reason);
}

/** The bytes of `given`, which is `name`: a string stands for its UTF-8. Anything but these is an error. */
export function bytesOf(name: string, given: unknown): Uint8Array | RaftError {
  if (given instanceof Uint8Array) return given;
  if (typeof given === "string") return encodeUtf8(given, Number.POSITIVE_INFINITY);
  return invalid(`${name} must be a Uint8Array or a string`);
}

function invalid(message: string): RaftError {
  return new RaftError("invalid_argument", message);
}
