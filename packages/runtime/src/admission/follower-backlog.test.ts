import { confStateOf } from "@quorate/core";
import { expect, test } from "vitest";
import { isBacklogFull } from "./follower-backlog.ts";

test.each([
  { count: 200_000, logCountMax: undefined, isFull: false },
  { count: 300_000, logCountMax: undefined, isFull: true },
  { count: 60_000, logCountMax: 50_000, isFull: true },
  { count: 10_000, logCountMax: 100, isFull: false },
])("a backlog of $count small entries, in a log of $logCountMax: full is $isFull", (row) => {
  const node = {
    id: 1,
    confState: confStateOf([1, 2, 3]),
    firstIndex: 1,
    evictedIndex: 0,
    appliedIndex: 0,
    commitIndex: row.count,
  };
  const limits = { unappliedBytesMax: 64 * 1024 * 1024, logCountMax: row.logCountMax };
  expect(isBacklogFull(node, 20 * row.count, limits)).toBe(row.isFull);
});
