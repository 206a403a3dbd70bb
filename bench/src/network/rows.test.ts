import { expect, test } from "vitest";
import { nameOf, rowsOf } from "./rows.ts";

const namesOf = (only: string, hasOtherBuild = false): string[] =>
  rowsOf(only.split(","), hasOtherBuild).map(nameOf);

test("a property that no word names has its usual values", () => {
  expect(namesOf("disk,follower,5x")).toEqual([
    "disk,replica,follower,5x",
    "disk,store,follower,5x",
  ]);
});

test("another checkout adds a row for Quorate, and none for etcd", () => {
  expect(namesOf("link,store,etcd,leader,2x", true)).toEqual([
    "link,store,leader,2x",
    "link,store,leader,2x,old",
    "link,etcd,leader,2x",
  ]);
});

test("rows that cannot be measured are refused", () => {
  expect(() => namesOf("new-leader")).toThrow("needs --against");
  expect(() => namesOf("etcd,disk")).toThrow("only on the link");
});
