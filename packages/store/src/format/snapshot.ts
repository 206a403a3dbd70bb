import { isBlankAdmin, emitAdmin } from "../admin/fields.ts";
import { endOfKeys } from "../model/keys.ts";
import type { View } from "../state/view.ts";
import { writeImplicitHead, writeImplicitLease, writeLease } from "./lease.ts";
import { Writer } from "./writer.ts";

/**
 * What begins each record of a snapshot from format 2 on. They come in this order, except that
 * implicit leases, which format 4 has added, follow the other leases.
 */
export const tags = { admin: 0, lease: 1, key: 2, change: 3, end: 4, implicit: 5 } as const;

/** The greatest tag in a snapshot of `format`. */
export function tagMaxOf(format: number): number {
  return format < 4 ? tags.end : tags.implicit;
}

/** The place of the records with `tag` in the order of a snapshot. */
export function rankOf(tag: number): number {
  return tag === tags.implicit ? tags.lease + 0.5 : tag;
}

/**
 * A chunk is handed out at this size in bytes, or with this many records. That is about a slice of work, so
 * a snapshot keeps up with the entries that are applied between its chunks.
 */
const chunkBytes = 256 * 1024;
const chunkRecordCount = 1024;
const all = { from: "", to: endOfKeys };

/** Encodes `view` in its own format. The chunks are made as they are taken. */
export function* encodeStoreSnapshot(view: View): Generator<Uint8Array, undefined> {
  const writer = new Writer().number(view.format);
  let count = 0;
  for (const _ of view.format === 1 ? writePlain(writer, view) : writeVersioned(writer, view)) {
    if (++count < chunkRecordCount && writer.length < chunkBytes) continue;
    count = 0;
    yield writer.take();
  }
  yield writer.take();
}

/** Yields after each record. */
function* writePlain(writer: Writer, view: View): Generator<unknown, undefined> {
  for (const some of view.keys.walk(all)) {
    for (const version of some) {
      const { key, index } = version;
      const value = version.peek();
      yield writer.fixed(key.length, 2).fixed(value.length, 4).fixed(index, 8).raw(key).raw(value);
    }
  }
  writer.fixed(0, 2).fixed(view.keys.weight, 8);
}

/** The keys as they were before the history, and then the history: so each version is written once. */
function* writeVersioned(writer: Writer, view: View): Generator<unknown, undefined> {
  const { history, limits, compactedRevision } = view;
  writer.number(view.revision).number(compactedRevision).number(view.grantCount);
  writer.number(limits.countMax).number(limits.bytesMax);
  if (view.format > 3) writeImplicitHead(writer, view);
  if (!isBlankAdmin(view.admin)) emitAdmin(view.admin, writer.number(tags.admin));
  for (const some of view.granted.walk(all)) {
    for (const lease of some) yield writeLease(writer.number(tags.lease), lease, view.format);
  }
  for (const some of view.implicit.from(0)) {
    for (const lease of some) yield writeImplicitLease(writer.number(tags.implicit), lease);
  }
  for (const some of compactedRevision === 0 ? [] : view.keys.walk(all)) {
    for (const newest of some) {
      const version = view.versions.at(newest, compactedRevision - 1);
      if (version !== undefined) writer.number(tags.key).entry(version, version.peek());
      // Also without a record: a long history may have all keys.
      yield;
    }
  }
  for (let position = history.start; position < history.end; position++) {
    const { after } = history.at(position);
    yield writer.number(tags.change).entry(after, after.peek());
  }
  writer.number(tags.end).number(view.versions.keyCount);
}
