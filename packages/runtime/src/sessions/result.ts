import { type LogIndex, partOf } from "@quorate/core";
import { readUint48, uint48Bytes, writeUint48 } from "./uint48.ts";

/**
 * The encoding of results of session commands. The leader's state machine writes them, and the proposer
 * reads them, possibly on a replica with another version. The result of a plain command is that of the inner
 * machine, unchanged.
 *
 * ```text
 * result := version code [index] [result]
 *
 * size      field    value
 * 1         version  1
 * 1         code     0 applied, 1 replayed, 2 done, 3 expired, 4 reused, 5 malformed
 * 6         index    only if replayed: where the command was applied, big-endian
 * the rest  result   if applied or replayed: the inner machine's result; otherwise empty
 * ```
 *
 * Example: a repeated command that was applied at 258, with the result `ok`: `01 01 000000000102 6f6b`.
 */
const version = 1;
const headBytes = 2;
const codes = { applied: 0, replayed: 1, done: 2, expired: 3, reused: 4, malformed: 5 } as const;

/** The outcome of a session command. */
export type SessionResult =
  /** The command has just been applied. */
  | { readonly kind: "applied"; readonly result: Uint8Array }
  /** The command had already been applied, at `index`, with this result. Nothing was changed. */
  | { readonly kind: "replayed"; readonly index: LogIndex; readonly result: Uint8Array }
  /** The session was opened or closed. */
  | { readonly kind: "done" }
  /** The session, or its record of this command, has been forgotten. Nothing was changed. */
  | { readonly kind: "expired" }
  /** Another command was applied under this number or key. Nothing was changed. */
  | { readonly kind: "reused" }
  /** The command does not follow the format. Nothing was changed. */
  | { readonly kind: "malformed" };

/** Encodes `result`. */
export function encodeSessionResult(result: SessionResult): Uint8Array {
  switch (result.kind) {
    case "applied":
      return encoded(codes.applied, 0, result.result);
    case "replayed": {
      const bytes = encoded(codes.replayed, uint48Bytes, result.result);
      writeUint48(bytes, headBytes, result.index);
      return bytes;
    }
    default:
      return encoded(codes[result.kind], 0, nothing);
  }
}

const nothing = new Uint8Array(0);

function encoded(code: number, gap: number, rest: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(headBytes + gap + rest.length);
  bytes[0] = version;
  bytes[1] = code;
  bytes.set(rest, headBytes + gap);
  return bytes;
}

/**
 * Decodes the result of a session command, whose arrays may be views of `bytes`. Returns
 * undefined if the bytes are not a result of this version. Never throws.
 */
export function decodeSessionResult(bytes: Uint8Array): SessionResult | undefined {
  if (bytes.length < headBytes || bytes[0] !== version) return undefined;
  switch (bytes[1]) {
    case codes.applied:
      return { kind: "applied", result: partOf(bytes, headBytes) };
    case codes.replayed: {
      if (bytes.length < headBytes + uint48Bytes) return undefined;
      const index = readUint48(bytes, headBytes);
      return { kind: "replayed", index, result: partOf(bytes, headBytes + uint48Bytes) };
    }
    default:
      return bytes.length === headBytes ? bareResults.get(bytes[1] ?? -1) : undefined;
  }
}

const bareResults: ReadonlyMap<number, SessionResult> = new Map([
  [codes.done, { kind: "done" }],
  [codes.expired, { kind: "expired" }],
  [codes.reused, { kind: "reused" }],
  [codes.malformed, { kind: "malformed" }],
]);
