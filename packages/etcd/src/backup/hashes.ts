import type { KeyVersion, Revision, StoreContents, ViewContents } from "@quorate/store";
import { crc32c } from "@quorate/wire";
import { type BucketSource, copyItem, lengthOf } from "../bolt/writer.ts";
import { bucketsOf, changesOf } from "./export.ts";

/** A hash of all that a backup of `contents` has. */
export function hashOfAll(contents: StoreContents): Promise<number> {
  return hashOf(bucketsOf(contents));
}

/**
 * The hash that etcd has for the history up to `revision`. Of what is no later than the compacted revision,
 * it takes only keys that are still the same at `revision`; but all of them if no key exists by then.
 */
export async function hashOfHistory(contents: ViewContents, revision: Revision): Promise<number> {
  if (revision < 0) return hashOf([{ name: "key", items: () => changesOf(contents, () => false) }]);
  const { compactedRevision } = contents;
  let keyCount = 0;
  for await (const some of contents.versions()) {
    for (const { modRevision, version } of some) {
      if (modRevision <= compactedRevision) keyCount += Math.min(version, 1);
      else if (modRevision <= revision && version < 2) keyCount += version === 1 ? 1 : -1;
    }
  }
  const isHashed = (version: KeyVersion): boolean => {
    if (version.modRevision > compactedRevision) return version.modRevision <= revision;
    return version.version > 0 && (keyCount === 0 || contents.lasts(version, revision));
  };
  return hashOf([{ name: "key", items: () => changesOf(contents, isHashed) }]);
}

/** The CRC-32C of names, keys and values in a row. */
async function hashOf(buckets: readonly BucketSource[]): Promise<number> {
  let hash = 0;
  for (const bucket of buckets) {
    hash = crc32c(Buffer.from(bucket.name, "latin1"), hash);
    for await (const some of bucket.items()) {
      const bytes = Buffer.alloc(
        some.reduce((sum, { key, value }) => sum + key.length + lengthOf(value), 0),
      );
      let offset = 0;
      for (const item of some) offset = copyItem(item, bytes, offset);
      hash = crc32c(bytes, hash);
    }
  }
  return hash;
}
