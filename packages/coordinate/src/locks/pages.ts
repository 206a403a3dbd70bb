import { at, shown } from "@quorate/core";
import type { CallOptions } from "@quorate/runtime";
import { type ByteString, checkWhole, type KeyValue, prefixRange } from "@quorate/store";
import { callFields, checkFields, invalid } from "../front/checks.ts";
import { CallScope, type Connection } from "../front/connection.ts";
import type { StatusPage, StatusPageOptions } from "./status.ts";

const limitMax = 1000;
/** The most keys and bytes that one read returns, and the most reads that one page may take. */
const keyCountMax = 1024;
const bytesMax = 1024 * 1024;
const readCountMax = 16;

/** The keys of one name, which begin with `prefix`. */
export interface NamedKeys {
  readonly prefix: ByteString;
  /** All keys of the name, or only the oldest if there are too many. `count` includes them all. */
  readonly entries: readonly KeyValue[];
  readonly count: number;
}

/** A range of keys that each consist of `root`, an encoded name, a slash and a suffix. */
export interface Folder {
  readonly root: ByteString;
  /** Encodes a name, or the beginning of one, as it appears in keys. */
  encode(name: string): ByteString;
  /** Reads a name that has too many keys for one read. */
  readLarge(prefix: ByteString, options: CallOptions): Promise<NamedKeys>;
}

/** Checks `options`, and returns their limit. Throws `invalid_argument`. */
export function limitOf(options: StatusPageOptions): number {
  const texts = { name: "other", prefix: "other", cursor: "other" } as const;
  checkFields("the options of a list", options, { ...texts, limit: "other", ...callFields });
  const { name, prefix, cursor, limit = 100 } = options;
  for (const [field, value] of Object.entries({ name, prefix, cursor })) {
    if (value === undefined || (typeof value === "string" && value.isWellFormed())) {
      continue;
    }
    throw invalid(`${field} must be a well-formed string: got ${shown(value)}`);
  }
  if (name !== undefined && prefix !== undefined) {
    throw invalid("give a name or a prefix, not both");
  }
  if (cursor !== undefined && !/^([\da-f]{2})+$/.test(cursor)) {
    throw invalid(`cursor must be that of an earlier page: got ${shown(cursor)}`);
  }
  checkWhole("limit", limit, 1, limitMax);
  return limit;
}

/**
 * Reads a page of the names in `folder`, and converts each with `itemOf`. Keys that belong to no
 * name are skipped.
 */
export async function pageOf<Item>(
  { raw, platform }: Connection,
  folder: Folder,
  options: StatusPageOptions,
  itemOf: (keys: NamedKeys) => Item | undefined,
): Promise<StatusPage<Item>> {
  const limit = limitOf(options);
  const { root } = folder;
  const { name, prefix = "", cursor = "" } = options;
  const range = prefixRange(root + folder.encode(name ?? prefix) + (name === undefined ? "" : "/"));
  const scope = new CallScope(platform, options);
  const items: Item[] = [];
  const cutAt = (key: ByteString): StatusPage<Item> => {
    return { items, more: true, cursor: hexOf(key.slice(root.length)) };
  };
  let from = root + bytesOf(cursor);
  if (from < range.key) from = range.key;
  for (let readCount = 0; from < range.end; readCount++) {
    if (readCount >= readCountMax) return cutAt(from);
    const request = { key: from, end: range.end, bytesMax };
    const { entries, more } = await raw.range(
      { ...request, limit: Math.min(16 + 4 * limit, keyCountMax) },
      scope.next,
    );
    const names = [...grouped(root, entries)];
    from = more ? `${at(entries, entries.length - 1).key}\0` : range.end;
    for (const [place, [ownPrefix, own]] of names.entries()) {
      if (items.length === limit) return cutAt(ownPrefix);
      let keys: NamedKeys = { prefix: ownPrefix, entries: own, count: own.length };
      if (more && own.at(-1) === entries.at(-1)) {
        // The read may have ended in the middle of this name. The next read starts with the name,
        // unless this one already did: then the name is too large for one read.
        from = place > 0 ? ownPrefix : prefixRange(ownPrefix).end;
        if (place > 0) break;
        keys = await folder.readLarge(ownPrefix, scope.next);
      }
      const item = itemOf(keys);
      if (item !== undefined) items.push(item);
    }
  }
  return { items, more: false, cursor: undefined };
}

/**
 * Reads the oldest keys under `prefix`. The limit exceeds the number of holders that a lock can
 * have.
 */
export async function oldestKeys(
  { raw }: Connection,
  prefix: ByteString,
  options: CallOptions,
): Promise<NamedKeys> {
  const { entries, count = 0 } = await raw.range(
    {
      ...prefixRange(prefix),
      sortBy: "createRevision",
      limit: keyCountMax,
      bytesMax,
      count: "also",
    },
    options,
  );
  return { prefix, entries, count };
}

/** Groups `entries` by the prefix of the name that each belongs to. */
export function grouped(
  root: ByteString,
  entries: readonly KeyValue[],
): Map<ByteString, KeyValue[]> {
  const groups = new Map<ByteString, KeyValue[]>();
  for (const entry of entries) {
    const end = entry.key.indexOf("/", root.length);
    if (end <= root.length) continue;
    const prefix = entry.key.slice(0, end + 1);
    groups.getOrInsert(prefix, []).push(entry);
  }
  return groups;
}

function hexOf(bytes: ByteString): string {
  return bytes.replaceAll(/./gs, (byte) => byte.charCodeAt(0).toString(16).padStart(2, "0"));
}

function bytesOf(hex: string): ByteString {
  return hex.replaceAll(/../g, (byte) => String.fromCharCode(Number.parseInt(byte, 16)));
}
