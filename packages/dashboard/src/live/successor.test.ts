import type { MemberUpdate } from "@quorate/runtime";
import { expect, test } from "vitest";
import { successorAmong } from "./successor.ts";

function voter(id: number, index: number, priority = 0, kind?: "down" | "unseen"): MemberUpdate {
  return { id, priority, status: { last: { index } }, silence: kind && { kind } } as MemberUpdate;
}

test("the successor is up, and has the longest log, and then the highest priority", () => {
  expect(successorAmong([voter(1, 5, 9), voter(2, 6), voter(3, 7, 0, "down")])).toBe(2);
  expect(successorAmong([voter(1, 5), voter(2, 5, 1), voter(3, 7, 0, "unseen")])).toBe(2);
  expect(() => successorAmong([voter(1, 5, 0, "down")])).toThrow("no other voter is up");
});
