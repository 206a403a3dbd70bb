import {
  type Incremented,
  type LeaseId,
  type LeaseState,
  type OperationResult,
  type RawPage,
  type RawWritten,
  turnStates,
} from "@quorate/store";
import { bufferAt, type JsonFields } from "../api/json-fields.ts";
import { incrementedIn } from "../api/store/increment-json.ts";
import { rangeResultIn, resultIn } from "../api/store/result-json.ts";
import { fromFields } from "../calls/decode.ts";
import type { Reply } from "../calls/transport.ts";

/** Decodes a page of keys. Throws `bad_answer` if the answer is malformed. */
export function decodePage(reply: Reply): RawPage {
  return fromFields(reply, (fields) => {
    const page = { ...rangeResultIn(fields), revision: fields.count("storeRevision") };
    const told = fields.text("turn");
    const turn = turnStates.find((state) => state === told);
    return turn === undefined ? page : { turn, ...page };
  });
}

/**
 * Decodes the answer to a write to leases or to the history. Throws `bad_answer` if it is
 * malformed.
 */
export function decodeStoreWritten(reply: Reply): RawWritten {
  return fromFields(reply, (fields) => writtenIn(fields, reply));
}

/** Decodes the answer to a write to keys. Throws `bad_answer` if it is malformed. */
export function decodeTransacted(reply: Reply): RawWritten & { readonly result: OperationResult } {
  return fromFields(reply, (fields) => ({ ...writtenIn(fields, reply), result: resultIn(fields) }));
}

/** An increment. Throws `bad_answer`. */
export function decodeIncremented(reply: Reply): RawWritten & { readonly result: Incremented } {
  return fromFields(reply, (fields) => ({
    ...writtenIn(fields, reply),
    result: incrementedIn(fields),
  }));
}

/**
 * Decodes the state of a lease. A lease that was just renewed has all its time left. Throws
 * `bad_answer` if the answer is malformed.
 */
export function decodeLease(reply: Reply): LeaseState {
  return fromFields(reply, (fields) => {
    const ttlMs = fields.count("ttlMs");
    const keys = fields
      .list("keys")
      ?.map(({ value, path }) => bufferAt(value, path).toString("latin1"));
    return { ttlMs, leftMs: fields.integer("leftMs", 0) ?? ttlMs, keys: keys ?? [] };
  });
}

/** Decodes a page of leases. Throws `bad_answer` if the answer is malformed. */
export function decodeLeases(reply: Reply): {
  readonly ids: readonly LeaseId[];
  readonly more: boolean;
} {
  return fromFields(reply, (fields) => {
    const items = fields.require("leases", fields.list("leases"));
    const ids = items.map(({ value, path }) => bufferAt(value, path).toString());
    return { ids, more: fields.boolean("more") === true && ids.length > 0 };
  });
}

function writtenIn(fields: JsonFields, { headers }: Reply): RawWritten {
  const isReplay = headers["x-quorate-replayed"] === "true";
  return { revision: fields.count("revision"), index: fields.count("index"), isReplay };
}
