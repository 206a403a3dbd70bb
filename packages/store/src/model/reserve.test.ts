import { expect, test } from "vitest";
import { isReservedKey } from "./reserve.ts";

test("exactly the keys that begin with _quorate/ are reserved", () => {
  const reserved = ["_quorate/", "_quorate/locks/a", "_quorate/\xff"];
  const others = ["", "_", "_quorate", "_quorate.\xff", "_quorate0", "_r", "quorate/"];
  expect([...others, ...reserved].filter(isReservedKey)).toEqual(reserved);
});
