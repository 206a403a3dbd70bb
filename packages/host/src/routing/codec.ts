// The requests of the kind `route`, and their answers. See FORMAT.md.

import {
  isErrorCode,
  joinChunks,
  type LogIndex,
  type NodeId,
  none,
  RaftError,
  type Term,
} from "@quorate/core";
import type { ReadOptions } from "@quorate/runtime";
import { decodeUtf8, encodeRecord, encodeUtf8, ProtoReader } from "@quorate/wire";
import type { GroupId } from "../api/ids.ts";

const methods = ["propose", "read", "transfer", "snapshot", "probe"] as const;
const consistencies = ["linearizable", "lease", "local"] as const;
const codeBytesMax = 64;
const reasonBytesMax = 4096;
const noBytes = new Uint8Array(0);

/** A call to a group, for a host that has a copy of it. */
export interface Routed extends Pick<ReadOptions, "consistency" | "stalenessMsMax" | "atLeast"> {
  readonly group: GroupId;
  readonly method: (typeof methods)[number];
  /** The command, or the query. */
  readonly payload?: Uint8Array | undefined;
  /** Who is to lead. */
  readonly to?: NodeId | undefined;
}

/** What became of a routed call. */
export interface Reply {
  /** The host that leads, as far as the copy knows, and its term. */
  readonly leader: NodeId;
  readonly term: Term;
  /** The index of the result; after a transfer, the new leader. */
  readonly index: LogIndex;
  /** The result, the answer or the snapshot; with `isThrown`, what the query threw. */
  readonly payload: Uint8Array;
  readonly isThrown?: boolean | undefined;
  /** With this, the call has failed. */
  readonly error?: RaftError | undefined;
}

/** The bytes of a call, whose options must be valid. */
export function encodeRouted(call: Routed): Uint8Array {
  const { group, method, payload, consistency, atLeast, stalenessMsMax = Infinity, to } = call;
  return joinChunks(
    encodeRecord([
      group,
      methods.indexOf(method),
      payload,
      consistency && consistencies.indexOf(consistency),
      atLeast,
      stalenessMsMax > Number.MAX_SAFE_INTEGER ? undefined : Math.floor(stalenessMsMax),
      to,
    ]),
  );
}

/** The payload aliases `bytes`. Throws `malformed`, or `unsupported_version` for what is newer. */
export function decodeRouted(bytes: Uint8Array): Routed {
  const { numbers, texts } = fieldsOf(bytes, [3]);
  const [method, consistency] = [methods[numbers[2] ?? 0], consistencies[numbers[4] ?? 0]];
  if (method === undefined || consistency === undefined) {
    throw new RaftError("unsupported_version", "a host does not know this call: upgrade it");
  }
  const [group = 0, atLeast, stalenessMsMax, to] = [numbers[1], numbers[5], numbers[6], numbers[7]];
  return { group, method, payload: texts[3], consistency, atLeast, stalenessMsMax, to };
}

/** The bytes of a reply. A long reason is cut. */
export function encodeReply({ leader, term, index, payload, isThrown, error }: Reply): Uint8Array {
  return joinChunks(
    encodeRecord([
      leader,
      term,
      index,
      payload,
      isThrown === true ? 1 : undefined,
      error && encodeUtf8(error.code, codeBytesMax),
      error && encodeUtf8(error.reason, reasonBytesMax),
      error?.outcome === "not-applied" ? 1 : undefined,
    ]),
  );
}

/** The payload aliases `bytes`. Throws `malformed`. */
export function decodeReply(bytes: Uint8Array): Reply {
  const { numbers, texts } = fieldsOf(bytes, [4, 6, 7]);
  const [leader = none, term = 0, index = none] = [numbers[1], numbers[2], numbers[3]];
  const reply = { leader, term, index, payload: texts[4] ?? noBytes, isThrown: numbers[5] === 1 };
  if (texts[6] === undefined) return reply;
  const [code, reason] = [decodeUtf8(texts[6]), decodeUtf8(texts[7] ?? noBytes)];
  const options = { leader, outcome: numbers[8] === 1 ? "not-applied" : "unknown" } as const;
  const error = isErrorCode(code)
    ? new RaftError(code, reason, options)
    : new RaftError("unsupported_version", `${code}: ${reason}`, options);
  return { ...reply, error };
}

/** The fields 1 to 8 by their numbers. Those in `ofBytes` hold bytes, and the others numbers. */
function fieldsOf(bytes: Uint8Array, ofBytes: readonly number[]) {
  const reader = new ProtoReader(bytes);
  const numbers: (number | undefined)[] = [];
  const texts: (Uint8Array | undefined)[] = [];
  while (reader.more) {
    const tag = reader.tag();
    const field = tag >>> 3;
    const wireType = ofBytes.includes(field) ? 2 : 0;
    if (field > 8 || (tag & 7) !== wireType) reader.skipUnknown(tag, 8);
    else if (wireType === 2) texts[field] = reader.bytes();
    else numbers[field] = reader.number();
  }
  return { numbers, texts };
}
