import { expect, test } from "vitest";
import { isClearlyMoreFrequent } from "./frequency.ts";

test("in samples of one size, ten occurrences against none are no chance, and nine may be", () => {
  const listed = { count: 0, among: 300 };
  expect(isClearlyMoreFrequent({ count: 9, among: 300 }, listed)).toBe(false);
  expect(isClearlyMoreFrequent({ count: 10, among: 300 }, listed)).toBe(true);
});

test("a frequency from a small sample allows more than the same from a large one", () => {
  const seen = { count: 8, among: 300 };
  expect(isClearlyMoreFrequent(seen, { count: 1, among: 300 })).toBe(false);
  expect(isClearlyMoreFrequent(seen, { count: 100, among: 30_000 })).toBe(true);
});

test("a fault that is as frequent as listed passes, however large the counts", () => {
  const listed = { count: 5000, among: 100_000 };
  expect(isClearlyMoreFrequent({ count: 0, among: 100 }, listed)).toBe(false);
  expect(isClearlyMoreFrequent(listed, listed)).toBe(false);
  expect(isClearlyMoreFrequent({ ...listed, count: 5500 }, listed)).toBe(true);
});
