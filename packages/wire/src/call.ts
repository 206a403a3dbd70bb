import { none, RaftError, type Term } from "@quorate/core";
import { decodeAnswer, type RequestFailed, failureFields, failureOf } from "./answer.ts";
import { checkTimeout, wholeTimeout } from "./forward.ts";
import { malformed } from "./protobuf.ts";
import { decodeRecord, encodeRecord } from "./record.ts";

/** The highest number of a method. */
export const callMethodMax = 0xffff;

/** Asks another node, usually the leader, for anything but a command. Answered with a `CallResult`. */
export interface Call {
  /** The sender's id for the request, repeated in the answer: a safe integer of at least 0. */
  readonly requestId: number;
  /**
   * The number of the method that is called, from 1 to `callMethodMax`. What the numbers mean is up
   * to the caller.
   */
  readonly method: number;
  /** The arguments of the method, which this package never interprets. */
  readonly payload: Uint8Array;
  /**
   * How much longer the sender will wait, in milliseconds: above 0, and at most
   * `forwardTimeoutMsMax`. It is rounded up when it is encoded.
   */
  readonly timeoutMs: number;
  /** The term in which the sender takes the receiver for the leader, if it says so. @internal */
  readonly term?: Term | undefined;
}

/** What became of a call. */
export type CallResult = CallDone | RequestFailed;

/** The call succeeded. */
export interface CallDone {
  readonly requestId: number;
  readonly ok: true;
  /** What the method returned. */
  readonly result: Uint8Array;
}

/**
 * The payload of a `call` frame, as chunks; a large payload is not copied, and must not change.
 * Throws `invalid_argument` if the timeout or the method is out of range.
 */
export function encodeCall(call: Call): Uint8Array[] {
  const { requestId, method, payload, timeoutMs, term } = call;
  const wholeMs = wholeTimeout(timeoutMs);
  if (!isMethod(method)) throw new RaftError("invalid_argument", `no method has number ${method}`);
  return encodeRecord([requestId, payload, wholeMs, method, term]);
}

function isMethod(method: number): boolean {
  return Number.isInteger(method) && method >= 1 && method <= callMethodMax;
}

/**
 * Decodes the `Call` in the payload of a frame. The call's `payload` is a view of those bytes.
 * Throws `malformed` if they are invalid.
 */
export function decodeCall(frame: Uint8Array): Call {
  const fields = decodeRecord(frame, ["number", "bytes", "number", "number", "number"]);
  const [requestId = 0, payload = new Uint8Array(0), timeoutMs = 0, method = 0, term = none] =
    fields;
  checkTimeout(timeoutMs);
  if (!isMethod(method)) throw malformed(`no method has number ${method}`);
  const call = { requestId, method, payload, timeoutMs };
  return term === none ? call : { term, ...call };
}

/** The payload of a `call-result` frame, as chunks. A long message is cut to `errorMessageBytesMax`. */
export function encodeCallResult(result: CallResult): Uint8Array[] {
  if (result.ok) return encodeRecord([result.requestId, undefined, result.result]);
  return encodeRecord([result.requestId, undefined, undefined, ...failureFields(result)]);
}

/**
 * Decodes the `CallResult` in the payload of a frame. Its `result` is a view of the payload, and an
 * answer with a code is a failure. Throws `malformed` if the bytes are invalid, have both a code
 * and a result or neither, or have a code that this version does not know.
 */
export function decodeCallResult(payload: Uint8Array): CallResult {
  const answer = decodeAnswer(payload);
  const { requestId, result, code } = answer;
  if (code !== undefined && result === undefined) return failureOf(answer, code);
  if (code === undefined && result !== undefined) return { requestId, ok: true, result };
  throw malformed("a call was done or failed, one of the two");
}
