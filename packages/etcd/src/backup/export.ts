import { createHash } from "node:crypto";
import type { KeyVersion, StoreContents } from "@quorate/store";
import { clusterVersion } from "../api/version.ts";
import { type BucketSource, type Item, planFile, type PlannedFile } from "../bolt/writer.ts";
import { encodeCount, encodeLease, encodeVersion, revisionKey } from "./records.ts";
import { encodeRoles, encodeUsers } from "./rules.ts";

/**
 * Prepares a snapshot in etcd's format: a bbolt file of `bytes` bytes, followed by its SHA-256 as a
 * last chunk. The snapshot has no members, since whoever restores it names new ones.
 */
export async function planBackup(contents: StoreContents): Promise<PlannedFile> {
  const file = await planFile(bucketsOf(contents));
  return {
    bytes: file.bytes,
    async *chunks() {
      const hash = createHash("sha256");
      for await (const chunk of file.chunks()) {
        hash.update(chunk);
        yield chunk;
      }
      yield hash.digest();
    },
  };
}

/** All buckets that etcd expects, in the order of their names. */
export function bucketsOf(contents: StoreContents): BucketSource[] {
  const { access, compactedRevision } = contents;
  const compacted = compactedRevision === 0 ? [] : ["finishedCompactRev", "scheduledCompactRev"];
  const auth = [
    { key: "authEnabled", value: [access.isEnabled ? "\x01" : "\0"] },
    { key: "authRevision", value: [encodeCount(access.revision)] },
  ];
  const meta = [
    ...compacted.map((key) => ({ key, value: [revisionKey(compactedRevision, 0)] })),
    { key: "storageVersion", value: [clusterVersion] },
  ];
  return [
    { name: "alarm", items: () => [] },
    { name: "auth", items: () => [auth] },
    { name: "authRoles", items: () => [encodeRoles(access)] },
    { name: "authUsers", items: () => [encodeUsers(access)] },
    { name: "cluster", items: () => [] },
    { name: "key", items: () => changesOf(contents) },
    {
      name: "lease",
      async *items() {
        for await (const some of contents.leases()) yield some.map(encodeLease);
      },
    },
    { name: "members", items: () => [] },
    { name: "members_removed", items: () => [] },
    { name: "meta", items: () => [meta] },
  ];
}

/** The items of the bucket `key`, or those that `isWanted`. */
export async function* changesOf(
  contents: StoreContents,
  isWanted: (version: KeyVersion) => boolean = () => true,
): AsyncGenerator<Item[], undefined> {
  let [revision, place] = [0, 0];
  for await (const some of contents.versions()) {
    const items: Item[] = [];
    for (const version of some) {
      place = version.modRevision === revision ? place + 1 : 0;
      revision = version.modRevision;
      if (isWanted(version)) items.push(encodeVersion(version, place));
    }
    yield items;
  }
}
