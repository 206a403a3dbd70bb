import { expect, test } from "vitest";
import { documented } from "./exports.ts";

const path = "packages/core/src/x.ts";

test.each([
  "export function f(): void {}",
  "export const a: number = 1;",
  "export class C {}",
  "export interface I {}",
  "export type T = 1;",
  "// A remark is no doc comment.\nexport type T = 1;",
  "/** */\nexport type T = 1;",
])("documented refuses %j", (text) => {
  expect(documented({ path, text })).toMatchObject([{ rule: "documented" }]);
});

test.each([
  "/** One. */\nexport const a: number = 1;",
  "/** One. */\n// And a remark.\nexport const a: number = 1;",
  "const a = 1;",
  'export { a } from "./a.ts";',
  "/** Either. */\nexport function f(a: 1): void;\nexport function f(a: 2): void {}",
])("documented accepts %j", (text) => {
  expect(documented({ path, text })).toEqual([]);
});

test("documented leaves tests alone", () => {
  expect(documented({ path: "packages/core/src/x.test.ts", text: "export type T = 1;" })).toEqual(
    [],
  );
  expect(documented({ path: "packages/core/test/x.ts", text: "export type T = 1;" })).toEqual([]);
});
