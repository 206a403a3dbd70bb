import { expect, test } from "vitest";
import { madeByEtcd, sourceOf } from "../../test/backups.ts";
import { readDatabase } from "./database.ts";
import { readMissedIndex } from "./etcd-log.ts";

const log = madeByEtcd("stopped.wal");
const { applied } = await readDatabase(sourceOf(madeByEtcd("stopped.db")));

/** The entries at which a database that ends just before them lacks a change. */
function changesIn(isForKeysOnly: boolean): number[] {
  const indexes = Array.from({ length: applied.index }, (_, at) => at + 1);
  return indexes.filter(
    (at) => readMissedIndex(log, { index: at - 1, isForKeysOnly }, Infinity) === at,
  );
}

test("readMissedIndex counts the changes of keys, and from etcd 3.5 on all others, but no logins", () => {
  expect(applied.isForKeysOnly).toBe(false);
  expect(changesIn(true)).toHaveLength(14);
  // A grant, a compaction, five changes of roles, five of users, and two attempts to enable them.
  expect(changesIn(false)).toHaveLength(14 + 14);
});

test("readMissedIndex forgets a change of an earlier file only if its entry is replaced", () => {
  const nothing = Buffer.alloc(64);
  expect(readMissedIndex(nothing, applied, applied.index + 1)).toBe(applied.index + 1);
  expect(readMissedIndex(log, applied, applied.index + 1)).toBe(Infinity);
});
