import { ApiError } from "@quorate/client";
import { type LogIndex, none } from "@quorate/core";
import {
  decodeSessionResult,
  Envelope,
  outcomeOfNamed,
  type ReadOptions,
  type Replica,
  stampOf,
} from "@quorate/runtime";
import {
  CompactedError,
  decodePlainResult,
  encodePlainCommand,
  type KvAnswer,
  type KvQuery,
  type LeaseId,
  type PlainCommand,
  type RawWriteOptions,
  refusalOfPlain,
  restoreOf,
  type Revision,
  sealNamed,
  type StoreMember,
} from "@quorate/store";
import { errorAnswer, jsonAnswer, marked, type WholeAnswer } from "./answer.ts";
import { type Conditions, entityTagOf, isMet } from "./conditions.ts";

/** A replica of the key-value store. */
export type KvReplica = Replica<KvQuery, KvAnswer>;

/** The outcome of a write to one key. */
export interface KeyWritten {
  /** The log index at which it was applied. */
  readonly index: LogIndex;
  readonly previousIndex: LogIndex;
  /** The revision of the store after it; undefined in format 1, where a value's revision is its index. */
  readonly revision: Revision | undefined;
  /** Whether it had already been applied before this request. */
  readonly isReplay: boolean;
  /** If its condition did not hold: the mod revision of the key, or 0. */
  readonly unmetAt?: Revision | undefined;
  readonly lease?: LeaseId | undefined;
  /** Whether it has deleted a value of which the caller may not learn the index. */
  readonly hasDeleted?: boolean;
}

/** Resolves once this node has applied all that the group had committed. */
export async function catchUp(replica: KvReplica, options: ReadOptions): Promise<void> {
  await replica.read({ key: new Uint8Array(0) }, options);
}

/**
 * Rejects with `compacted` if the store was restored, and its log does not reach `atLeast`. Such an index is
 * of a write that was lost, and the read would wait for it in vain.
 */
export async function checkKept(
  replica: KvReplica,
  store: Pick<StoreMember, "admin" | "status">,
  { atLeast = none, signal, timeoutMs }: ReadOptions,
): Promise<void> {
  if (atLeast <= (restoreOf(store.admin)?.index ?? Infinity)) return;
  const query = { key: new Uint8Array(0) };
  for (const consistency of ["local", "linearizable"] as const) {
    if ((await replica.read(query, { consistency, signal, timeoutMs })).index >= atLeast) return;
  }
  throw new CompactedError(store.status().compactedRevision, true);
}

/** The answer to a `PUT`. */
export function putAnswer(write: KeyWritten): WholeAnswer {
  const { index, previousIndex, revision, lease, unmetAt } = write;
  if (unmetAt !== undefined) return marked(write, unmet(unmetAt, index));
  const headers = { etag: entityTagOf(revision ?? index) };
  return marked(write, jsonAnswer(200, { index, previousIndex, revision, lease }, index, headers));
}

/** The answer to a `DELETE`: `not_found` if the key had no value, whatever the condition. */
export function deleteAnswer(write: KeyWritten): WholeAnswer {
  const { index, previousIndex, revision, unmetAt } = write;
  if (previousIndex === none && write.hasDeleted !== true) return marked(write, notFound(index));
  if (unmetAt !== undefined) return marked(write, unmet(unmetAt, index));
  return marked(write, jsonAnswer(200, { index, previousIndex, revision }, index));
}

/** The answer to a `GET`, given what was `found` as of `index`; 304 if the client has this value. */
export function valueAnswer(
  found: KvAnswer,
  index: LogIndex | undefined,
  { match, noneMatch }: Conditions,
): WholeAnswer {
  if (found === undefined) return notFound(index);
  const { modifiedIndex, value, revision = modifiedIndex } = found;
  if (match !== undefined && !isMet(match, revision)) return unmet(revision, index);
  const isKnown = noneMatch !== undefined && !isMet(noneMatch, revision);
  return {
    status: isKnown ? 304 : 200,
    index,
    headers: { "x-quorate-modified-index": String(modifiedIndex), etag: entityTagOf(revision) },
    contentType: "application/octet-stream",
    body: value,
  };
}

/**
 * Proposes a plain put or delete in format 1, whichever the group uses: a write that is repeated across an
 * upgrade is recognized only if it has the same bytes.
 */
export async function propose(
  replica: KvReplica,
  command: PlainCommand,
  { idempotency, signal, timeoutMs }: RawWriteOptions,
): Promise<KeyWritten> {
  const options = { signal, timeoutMs };
  // From Node's pool, since the replica makes a copy.
  const bytes = encodePlainCommand(command, (length) => Buffer.allocUnsafe(length));
  if (idempotency === undefined) {
    const { index, result } = await replica.propose(bytes, options);
    return writeOf(index, result, false);
  }
  const named = sealNamed(new Envelope(bytes), idempotency, stampOf(Date.now()));
  const applied = await replica.propose(named, options);
  const kind = decodeSessionResult(applied.result)?.kind;
  if (kind === undefined || kind === "malformed") throw otherVersion(applied.index);
  const { index, result, isReplay } = outcomeOfNamed(applied);
  return writeOf(index, result, isReplay);
}

function writeOf(index: LogIndex, result: Uint8Array, isReplay: boolean): KeyWritten {
  const decoded = decodePlainResult(result);
  if (decoded === undefined || decoded.kind === "malformed") {
    throw refusalOfPlain(result) ?? otherVersion(index);
  }
  const { previousIndex, revision } = decoded;
  return { index, previousIndex, revision, isReplay };
}

function otherVersion(index: LogIndex): ApiError {
  return new ApiError("internal", `the result of the entry at ${index} has an unknown version`);
}

/** The key was last put at `revision`, or has no value, which a condition of the request rules out. */
function unmet(revision: Revision, index: LogIndex | undefined): WholeAnswer {
  const hasValue = revision !== 0;
  const etag = entityTagOf(revision);
  const message = hasValue ? `the value has the etag ${etag}` : "the key has no value";
  const answer = errorAnswer(new ApiError("precondition_failed", message), index);
  return hasValue ? { ...answer, headers: { etag } } : answer;
}

/** The key has no value. This is also an answer as of some index, hence the header. */
function notFound(index: LogIndex | undefined): WholeAnswer {
  return errorAnswer(new ApiError("not_found", "the key has no value"), index);
}
