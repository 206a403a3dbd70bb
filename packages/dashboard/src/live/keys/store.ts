import { call, newWriteId } from "../calls/call.ts";
import { type Bytes, bytesIn, type BytesJson, jsonOf, queryOf } from "./bytes.ts";

// Keys go into queries and bodies, never into a path, where a browser would resolve `.` and `..`.

/** A key of the store. In a list, its value is left empty. */
export interface Entry<B = Bytes> {
  readonly key: B;
  readonly value: B;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease?: string;
}

/** Some keys, in order, as they were at `revision`. */
export interface Page<B = Bytes> {
  readonly revision: number;
  readonly entries: readonly Entry<B>[];
  readonly more: boolean;
  /** How many keys the range has, if that was asked. */
  readonly count?: number;
}

/** Where the viewer is among the keys. What is not chosen is empty. */
export interface KeysLocation {
  readonly prefix: Bytes;
  /** Where the page begins. */
  readonly from: Bytes;
  /** The key whose value is shown. */
  readonly key: Bytes;
}

function entryIn(json: Entry<BytesJson>): Entry {
  return { ...json, key: bytesIn(json.key), value: bytesIn(json.value) };
}

/** The keys that `query` selects. */
export async function list(
  query: Parameters<typeof queryOf>[0],
  signal: AbortSignal,
): Promise<Page> {
  const page = await call<Page<BytesJson>>(`v1/kv?${queryOf(query)}`, signal);
  return { ...page, entries: page.entries.map(entryIn) };
}

/** `key` with its value; undefined if it has none. The value of `known` is not fetched again. */
export async function entryOf(
  key: Bytes,
  known: Entry | undefined,
  signal: AbortSignal,
): Promise<Entry | undefined> {
  if (known?.key === key) {
    const [head] = (await list({ key, keysOnly: "true" }, signal)).entries;
    if (head?.modRevision === known.modRevision) return known;
  }
  return (await list({ key }, signal)).entries[0];
}

/** Whether a write was made; if not, what the key is instead of what was expected. */
export interface Written {
  readonly succeeded: boolean;
  readonly present: Entry | undefined;
}

/** Where a draft or a dialog keeps its last write for as long as the outcome of that write is unknown. */
export interface Unanswered {
  current: { key: Bytes; value: Bytes | undefined; modRevision: number; id: string } | undefined;
}

/**
 * Puts `value`, or without one deletes, provided that the key was last written at `modRevision`: 0 if it must
 * not exist. A key keeps its lease. If the `unanswered` write has the same key and value, that one is repeated
 * instead, and the group answers with its first result.
 */
export async function writeIf(
  expected: Pick<Entry, "key" | "modRevision">,
  value: Bytes | undefined,
  unanswered: Unanswered,
  signal: AbortSignal,
): Promise<Written> {
  if (unanswered.current?.key !== expected.key || unanswered.current.value !== value) {
    unanswered.current = { ...expected, value, id: newWriteId() };
  }
  const { modRevision, id } = unanswered.current;
  const key = jsonOf(expected.key);
  const write =
    value === undefined
      ? { delete: { key } }
      : { put: { key, value: jsonOf(value), keepLease: modRevision > 0 } };
  const transaction = {
    if: [{ key, modRevision }],
    // oxlint-disable-next-line unicorn/no-thenable -- a list, which no promise would call
    then: [write],
    else: [{ get: { key } }],
  };
  const { succeeded, results } = await call<{
    succeeded: boolean;
    results: { get?: Page<BytesJson> }[];
  }>("v1/transaction", signal, transaction, { "idempotency-key": id });
  unanswered.current = undefined;
  const present = results[0]?.get?.entries[0];
  return { succeeded, present: present && entryIn(present) };
}
