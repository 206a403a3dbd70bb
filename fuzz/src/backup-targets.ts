import { assert } from "@quorate/core";
import { StoreMachine } from "@quorate/store";
import {
  planBackup,
  readDatabase,
  readMissedIndex,
  snapshotOfDatabase,
} from "@quorate/etcd/internal";
import { crc32c } from "@quorate/wire";
import { type Target, target } from "./target.ts";

type Contents = Parameters<typeof planBackup>[0];

const pageBytes = 4096;
const applied = { index: 5, isForKeysOnly: false };
const lease = "ff000000000000aa";
const put = { value: "value", createRevision: 2, version: 1, lease: "" };
const contents: Contents = {
  revision: 9,
  compactedRevision: 4,
  access: {
    isEnabled: true,
    revision: 7,
    secret: "",
    users: new Map([["root", { passwordHash: "hash", roles: ["reader", "root"], revision: 7 }]]),
    roles: new Map([["reader", [{ key: "a", end: "b", may: "read" }]]]),
  },
  async *leases() {
    yield [{ id: lease, ttlMs: 5000 }];
  },
  async *versions() {
    yield [
      { ...put, key: "old", modRevision: 2, lease },
      { ...put, key: "gone", modRevision: 4, version: 0 },
      // So many that there is a branch.
      ...[5, 6, 7, 8, 9].map((modRevision) => ({ ...put, key: "k".repeat(1000), modRevision })),
    ];
  },
};

/** What an import reads: a database of etcd, and its log. */
export async function newBackupTargets(): Promise<Target[]> {
  const chunks = await Array.fromAsync((await planBackup(contents)).chunks());
  const file = Buffer.concat(chunks.slice(0, -1));
  const pages = Array.from({ length: file.length / pageBytes }, (_, id) => {
    const page = file.subarray(id * pageBytes, (id + 1) * pageBytes);
    return page.subarray(0, page.findLastIndex((byte) => byte > 0) + 1);
  });
  // An entry at index 9 whose request is a put.
  const entry = Buffer.from("080010021809220422020a00", "hex");
  return [
    target((page) => importWith(file, page), pages, {
      name: "readDatabase",
      codes: ["malformed", "corrupt", "unsupported_version", "too_large", "invalid_argument"],
      share: 0.3,
    }),
    target((bytes) => readMissedIndex(Buffer.from(bytes), applied, Infinity), [logOf(entry)], {
      name: "readMissedIndex",
      codes: ["corrupt"],
    }),
    target((bytes) => readMissedIndex(logOf(bytes), applied, Infinity), [entry], {
      name: "readMissedIndex, behind a right checksum",
      codes: ["corrupt"],
    }),
  ];
}

/** Puts `page` where its first byte says. Whatever the import then accepts, the store must start with. */
async function importWith(original: Buffer, page: Uint8Array): Promise<void> {
  const file = Buffer.from(original);
  const start = ((page[0] ?? 0) * pageBytes) % file.length;
  file.fill(0, start, start + pageBytes).set(page.subarray(0, pageBytes), start);
  const database = await readDatabase({
    bytes: file.length,
    read: async (offset, length) => file.subarray(offset, offset + length),
  });
  const chunks = await Array.fromAsync(snapshotOfDatabase(database));
  const starts = await new StoreMachine().snapshots.restore(given(chunks)).then(
    () => true,
    () => false,
  );
  assert(starts, "the store takes the snapshot that an import has made");
}

async function* given(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* chunks;
}

/** A log whose only record has the beginning of `entry`. */
function logOf(entry: Uint8Array): Buffer {
  const data = entry.subarray(0, 100);
  const sum = crc32c(data);
  const checksum = [0, 7, 14, 21].map((shift) => (sum >>> shift) | 0x80).concat(sum >>> 28);
  const record = [0x08, 2, 0x10, ...checksum, 0x1a, data.length, ...data];
  return Buffer.of(record.length, 0, 0, 0, 0, 0, 0, 0, ...record);
}
