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

test("a kind stands for its scenes, of which etcd has those about links", () => {
  expect(namesOf("fault,etcd,5-voters")).toEqual([
    "far-leader,etcd,5-voters",
    "lossy-leader,etcd,5-voters",
    "cut-link,etcd,5-voters",
  ]);
});

test("the name of a row chooses that row alone", () => {
  for (const name of namesOf("")) expect(namesOf(name)).toEqual([name]);
});

test("rows that cannot be measured are refused", () => {
  expect(() => namesOf("new-leader")).toThrow("needs --against");
  expect(() => namesOf("etcd,disk")).toThrow("only on the link");
  expect(() => namesOf("one-zone,5-voters")).toThrow("no row has these words");
  expect(() => namesOf("cut-link,2x")).toThrow("no row has these words");
});
