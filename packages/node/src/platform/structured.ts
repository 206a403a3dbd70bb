import { isStructured, type Untyped, type ValueCodec } from "@quorate/coordinate";
import { ignoreError, RaftError } from "@quorate/core";
import { decodeData, encodeData } from "@quorate/typed";

/**
 * A codec that keeps what JSON cannot: `Map`, `Set`, `Date`, `Uint8Array`, `bigint`, `NaN`, `undefined` and
 * cycles. It also reads values that were written as JSON, so a program can change to it and keep its keys.
 *
 * The keys of a `Map` or `Set` must be primitive values, and a `Buffer` comes back as a
 * `Uint8Array`. Functions, symbols, other typed arrays and instances of other classes are refused.
 * packages/typed/FORMAT.md specifies the bytes.
 *
 * @example
 * ```ts
 * import { openStore, structured } from "quorate";
 *
 * const store = (await openStore({ inMemory: true })).as(structured);
 * await store.put("seen", { ids: new Set([1n]), at: new Date() });
 * await store.close();
 * ```
 */
export const structured: ValueCodec<Untyped> = {
  encode: encodeData,
  decode(bytes) {
    if (!isStructured(bytes)) return jsonIn(bytes);
    try {
      return decodeData(bytes);
    } catch (error) {
      ignoreError(error);
      // JSON may begin with a tab or a line end, which are tags too.
      return jsonIn(bytes);
    }
  },
};

function jsonIn(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(new TextDecoder("utf-8", { fatal: true }).decode(bytes));
  } catch {
    // The parser's message quotes the value, which may be a secret.
    const message = 'it is neither structured nor JSON: use store.as("text") or store.as("bytes")';
    throw new RaftError("malformed", message);
  }
}
