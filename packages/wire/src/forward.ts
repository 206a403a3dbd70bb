import { type LogIndex, none, RaftError, type Term } from "@quorate/core";
import { decodeAnswer, type RequestFailed, failureFields, failureOf } from "./answer.ts";
import { malformed, ProtoReader } from "./protobuf.ts";
import { encodeRecord } from "./record.ts";

/** Hands a command to the leader, to be proposed and answered with a `ForwardResult`. */
export interface Forward {
  /** The sender's id for the request, repeated in the answer: a safe integer of at least 0. */
  readonly requestId: number;
  readonly command: Uint8Array;
  /**
   * How much longer the sender will wait, in milliseconds: above 0, and at most
   * `forwardTimeoutMsMax`. It is rounded up when it is encoded.
   */
  readonly timeoutMs: number;
  /** The term in which the sender takes the receiver for the leader, if it says so. @internal */
  readonly term?: Term | undefined;
}

/** What became of a forwarded command. */
export type ForwardResult = ForwardApplied | RequestFailed;

/** The command was committed and applied. */
export interface ForwardApplied {
  readonly requestId: number;
  readonly ok: true;
  /** The index of the command in the log. At least 1. */
  readonly index: LogIndex;
  /** What the state machine returned for the command. */
  readonly result: Uint8Array;
}

/**
 * The payload of a `forward` frame, as chunks; a large command is not copied, and must not change.
 * Throws `invalid_argument` if the timeout is out of range.
 */
export function encodeForward(forward: Forward): Uint8Array[] {
  const { requestId, command, timeoutMs, term } = forward;
  return encodeRecord([requestId, command, wholeTimeout(timeoutMs), term]);
}

/**
 * Decodes the `Forward` in the payload of a frame. Its `command` may be a view of the payload. Throws
 * `malformed` if the bytes are invalid.
 */
export function decodeForward(payload: Uint8Array): Forward {
  const reader = new ProtoReader(payload);
  let requestId = 0;
  let command: Uint8Array | undefined;
  let timeoutMs = 0;
  let term: Term = none;
  while (reader.more) {
    const tag = reader.tag();
    switch (tag) {
      case 0x08:
        requestId = reader.number();
        break;
      case 0x12:
        command = reader.part();
        break;
      case 0x18:
        timeoutMs = reader.number();
        break;
      case 0x20:
        term = reader.number();
        break;
      default:
        reader.skipUnknown(tag, 4);
    }
  }
  checkTimeout(timeoutMs);
  command ??= new Uint8Array(0);
  return term === none
    ? { requestId, command, timeoutMs }
    : { requestId, command, timeoutMs, term };
}

/** The payload of a `forward-result` frame, as chunks. A long message is cut to `errorMessageBytesMax`. */
export function encodeForwardResult(result: ForwardResult): Uint8Array[] {
  if (result.ok) return encodeRecord([result.requestId, result.index, result.result]);
  return encodeRecord([result.requestId, undefined, undefined, ...failureFields(result)]);
}

/**
 * Decodes the `ForwardResult` in the payload of a frame. Its `result` may be a view of the payload, and
 * an answer with a code is a failure. Throws `malformed` if the bytes are invalid, have both a code
 * and an index or neither, or have a code that this version does not know.
 */
export function decodeForwardResult(payload: Uint8Array): ForwardResult {
  const answer = decodeAnswer(payload);
  const { requestId, index, result } = answer;
  if ((answer.code === undefined) === (index === none)) {
    throw malformed("a forwarded command was applied or failed, one of the two");
  }
  if (answer.code !== undefined) return failureOf(answer, answer.code);
  return { requestId, ok: true, index, result: result ?? new Uint8Array(0) };
}

/** The longest time that a request to another node may take, in milliseconds. */
export const forwardTimeoutMsMax = 0x7fff_ffff;

/** `timeoutMs` rounded up. Throws `invalid_argument` unless it is above 0 and at most the maximum. */
export function wholeTimeout(timeoutMs: number): number {
  const whole = Math.ceil(timeoutMs);
  if (isTimeout(whole)) return whole;
  throw new RaftError("invalid_argument", `timeoutMs is ${timeoutMs}, out of range`);
}

/** Throws `malformed` unless `timeoutMs` is above 0 and at most the maximum. */
export function checkTimeout(timeoutMs: number): void {
  if (!isTimeout(timeoutMs)) throw malformed(`a request waits for ${String(timeoutMs)} ms`);
}

function isTimeout(timeoutMs: number): boolean {
  return timeoutMs > 0 && timeoutMs <= forwardTimeoutMsMax;
}
