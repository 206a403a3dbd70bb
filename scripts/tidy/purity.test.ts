import { expect, test } from "vitest";
import {
  callTimeoutInOnePlace,
  coreNeverWaits,
  errorsOfAnyRealm,
  machineAskedInOnePlace,
  mathByMembers,
} from "./purity.ts";

const path = "packages/core/src/x.ts";

test.each([
  "async function f() {}",
  "await f();",
  "const a: Promise<number> = f();",
  "function* f() { yield 1; }",
])("coreNeverWaits refuses %j", (text) => {
  expect(coreNeverWaits({ path, text })).not.toEqual([]);
});

test("coreNeverWaits accepts what returns at once, and other packages", () => {
  expect(coreNeverWaits({ path, text: "function f(): number { return 1; }" })).toEqual([]);
  const text = "async function f() { await 1; }";
  expect(coreNeverWaits({ path: "packages/wal/src/x.ts", text })).toEqual([]);
  expect(coreNeverWaits({ path: "packages/core/src/x.test.ts", text })).toEqual([]);
});

test.each(["const { random } = Math;", "f(Math);", 'Math["random"]();', "const m = Math;"])(
  "mathByMembers refuses %j",
  (text) => {
    expect(mathByMembers({ path, text })).toMatchObject([{ line: 1, rule: "math-by-members" }]);
  },
);

test("mathByMembers accepts a member, and packages that are not pure", () => {
  expect(mathByMembers({ path, text: "Math.max(1, 2);" })).toEqual([]);
  expect(mathByMembers({ path: "packages/server/src/x.ts", text: "f(Math);" })).toEqual([]);
});

test("errorsOfAnyRealm refuses instanceof Error in the library, but not in the command", () => {
  const text = "a instanceof RaftError;\nb instanceof Error;";
  expect(errorsOfAnyRealm({ path, text })).toMatchObject([{ line: 2 }]);
  expect(errorsOfAnyRealm({ path: "packages/cli/src/x.ts", text })).toEqual([]);
});

test("machineAskedInOnePlace refuses the functions of node:os, but not its constants", () => {
  const findingsOf = (text: string) => machineAskedInOnePlace({ path, text });
  expect(findingsOf('import { cpus } from "node:os";')).toMatchObject([{ line: 1 }]);
  expect(findingsOf('import { constants } from "node:os";')).toEqual([]);
});

test("callTimeoutInOnePlace refuses the default timeout as a literal, but not other times", () => {
  const text = "a = callTimeoutMs ?? 5000;\nf(defaultMs = 5_000);\nconst idleMs = 5000;";
  expect(callTimeoutInOnePlace({ path, text })).toMatchObject([{ line: 1 }, { line: 2 }]);
});
