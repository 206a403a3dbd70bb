import { shown } from "@quorate/core";
import {
  type ByteString,
  byteStringOf,
  endOfKeys,
  type KeyRange,
  prefixRange,
} from "@quorate/store";
import { checkFields, type Fields, invalid } from "./checks.ts";
import type { StorePlatform } from "./platform.ts";
import { utf8Of } from "./text.ts";

/** A key of 1 to 1024 bytes. A string is encoded as UTF-8. */
export type StoreKey = string | Uint8Array;

/**
 * A selection of keys: one key, all keys with a prefix, or the keys from `from` up to but not
 * including `to`, in the order of their bytes.
 */
export type KeySelection =
  | { readonly key: StoreKey }
  | { readonly prefix: StoreKey }
  | { readonly from: StoreKey; readonly to?: StoreKey | undefined }
  | { readonly from?: StoreKey | undefined; readonly to: StoreKey };

/** The fields of a `KeySelection`. */
export const selectionFields: Fields = {
  key: "other",
  prefix: "other",
  from: "other",
  to: "other",
};

/** The bytes of a key, or of a part of one. Throws `invalid_argument`. */
export function keyOf(platform: Pick<StorePlatform, "encodeText">, key: unknown): ByteString {
  if (typeof key === "string") return byteStringOf(utf8Of(platform, key));
  if (key instanceof Uint8Array) return byteStringOf(key);
  throw invalid(`a key must be a string or a Uint8Array: got ${shown(key)}`);
}

/** The range of `keys`; `bare` says what a key by itself stands for. Throws `invalid_argument`. */
export function rangeOf(
  platform: StorePlatform,
  keys: StoreKey | KeySelection,
  bare: "key" | "prefix",
): KeyRange {
  if (typeof keys !== "object" || keys instanceof Uint8Array) {
    const key = keyOf(platform, keys);
    return bare === "key" ? { key } : prefixRange(key);
  }
  checkFields("a selection of keys", keys, selectionFields);
  return selectedRange(platform, keys);
}

/** The range of a selection that may have other fields too. Throws `invalid_argument`. */
export function selectedRange(
  platform: StorePlatform,
  { key, prefix, from, to }: Partial<Record<"key" | "prefix" | "from" | "to", unknown>>,
): KeyRange {
  if ([key, prefix, from ?? to].filter((given) => given !== undefined).length !== 1) {
    throw invalid("select keys with one of { key }, { prefix } and { from, to }");
  }
  if (key !== undefined) return { key: keyOf(platform, key) };
  if (prefix !== undefined) return prefixRange(keyOf(platform, prefix));
  return {
    key: from === undefined ? "" : keyOf(platform, from),
    end: to === undefined ? endOfKeys : keyOf(platform, to),
  };
}
