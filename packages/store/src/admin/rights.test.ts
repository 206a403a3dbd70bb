import { expect, test } from "vitest";
import { blankAdmin, type Permission } from "../model/admin.ts";
import { endOfKeys } from "../model/keys.ts";
import { reachFrom, rightsOf } from "./rights.ts";

/** How far somebody with `permissions` may read from `key`. */
function reachWith(permissions: readonly Permission[], key: string): string {
  const users = new Map([["ann", { passwordHash: "", roles: ["r"], revision: 1 }]]);
  const rules = {
    ...blankAdmin.access,
    isEnabled: true,
    users,
    roles: new Map([["r", permissions]]),
  };
  return reachFrom(rightsOf(rules, { user: "ann", since: 0 })?.read ?? [], key);
}

test("a permission from the lowest key on covers a range that begins with nothing", () => {
  expect(reachWith([{ key: "\0", end: endOfKeys, may: "read" }], "")).toBe(endOfKeys);
  expect(() => reachWith([{ key: "\0\0", end: endOfKeys, may: "read" }], "")).toThrow("no role");
});

test("an imported permission for no keys takes nothing from the others", () => {
  const empty = { key: "m", end: "b", may: "read" } as const;
  expect(reachWith([{ key: "a", end: "d", may: "read" }, empty], "c")).toBe("d");
});
