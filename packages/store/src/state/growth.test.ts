import { expect, test } from "vitest";
import { Growth } from "./growth.ts";
import { State } from "./state.ts";

test("a time to live for a missing key takes memory only if an earlier write may create the key", () => {
  const growth = new Growth(new State());
  const expire = { kind: "put", key: "a", value: "", keepValue: true, ttlMs: 5 } as const;
  expect([growth.mayAdd(expire), growth.mayAdd(expire)]).toEqual([false, false]);
  growth.mayAdd({ kind: "put", key: "a", value: "" });
  expect(growth.mayAdd(expire)).toBe(true);
});
