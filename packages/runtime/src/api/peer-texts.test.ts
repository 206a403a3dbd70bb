import { inspect } from "node:util";
import { withUnknownOutcome } from "@quorate/core";
import { expect, test } from "vitest";
import { errorOfPeer, namesBlockedPeer, noMemory, pinWait } from "./peer-texts.ts";
import { subcodeOf } from "./subcode.ts";

test.each([
  ["busy", "there is no memory for this command: the process has next to none left", "no_memory"],
  ["busy", "there is no memory for this command yet: the state takes 9 bytes", "no_memory"],
  ["busy", "there is no space for another idempotency key or session: the group", "no_key_space"],
  ["busy", "9 proposals are pending", undefined],
  ["unavailable", "there is no memory for this command", undefined],
  ["invalid_argument", 'a put has no field "ttlMs"', undefined],
  ["invalid_argument", "a key must not be empty", undefined],
] as const)("a peer's answer %s: %s has the subcode %s", (code, reason, subcode) => {
  expect(subcodeOf(errorOfPeer(code, reason))).toBe(subcode);
});

test("the words that releases look for stay as they are", () => {
  expect([noMemory, pinWait]).toEqual(["there is no memory for this command", "`pin` to return"]);
  expect(namesBlockedPeer("no answer; the peer's process may be blocked")).toBe(true);
});

test("a subcode is hidden from users, and survives a change of the outcome", () => {
  const error = errorOfPeer("busy", noMemory);
  expect(inspect(error)).not.toContain("no_memory");
  expect(subcodeOf(withUnknownOutcome(error))).toBe("no_memory");
});
