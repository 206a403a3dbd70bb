import { createRequire } from "node:module";
import { compileFunction } from "node:vm";
import { expect, test } from "vitest";
import { asCommonJs, exportedFunctions, refuseCycles } from "./commonjs.ts";

/** What `code` exports as CommonJS, beside a chunk `./other.cjs`. */
function exportsOf(code: string, onCall?: Parameters<typeof asCommonJs>[1]): unknown {
  const loaded = { exports: {} };
  const require = (name: string): unknown =>
    name === "./other.cjs" ? { one: 1, two: 2 } : createRequire(import.meta.url)(name);
  const run = compileFunction(asCommonJs(code, onCall), ["module", "require", "__filename"]);
  Reflect.apply(run, undefined, [loaded, require, "/chunk.cjs"]);
  return loaded.exports;
}

test("asCommonJs keeps every kind of import and export that the bundler writes", () => {
  const code = `
    import "./other.cjs";
    import { one, two as second } from "./other.cjs";
    export { two as passed } from "./other.cjs";
    import process from "node:process"; import path, { basename } from "node:path";
    const names = [path.basename("a/b"), basename(import.meta.url), "import.meta.url"];
    const isStrict = (function () { return this === undefined; })();
    export { one, second as other, names, isStrict };`;
  const names = ["b", "chunk.cjs", "import.meta.url"];
  expect(exportsOf(code)).toEqual({ one: 1, other: 2, passed: 2, names, isStrict: true });
  expect(
    asCommonJs(code)
      .split("\n")
      .findIndex((line) => line.includes("isStrict")),
  ).toBe(6);
});

test("asCommonJs loads a chunk late without import(), which Jest does not allow", () => {
  expect(asCommonJs('f(import("./other.cjs"), import("a-package"));')).toContain(
    'f(Promise.resolve().then(()=>require("./other.cjs")), import("a-package"));',
  );
});

test("asCommonJs can load a chunk when one of its functions is called, but not for any other name", () => {
  const late = "async function f() {} class C {} const n = 1; export { f as a, C, n };";
  const onCall = new Map([["./late.cjs", exportedFunctions(late)]]);
  const { b } = exportsOf('import { a as b } from "./late.cjs"; export { b };', onCall) as {
    b: () => void;
  };
  expect(b).toThrow("Cannot find module './late.cjs'");
  for (const name of ["C", "n"]) {
    expect(() => asCommonJs(`import { ${name} } from "./late.cjs";`, onCall)).toThrow(
      "is no function",
    );
  }
});

test.for([
  [
    "let count = 0; const add = () => count++; export { count, add };",
    "count is exported, and changes",
  ],
  ["const module = 1;", "already been declared"],
  ["await 1;", "await"],
  ["export const one = 1;", "in lists"],
  ["f(import.meta.dirname);", "import.meta"],
])("asCommonJs refuses %s", ([code = "", message]) => {
  expect(() => asCommonJs(code)).toThrow(message);
});

test("refuseCycles finds a chunk that comes to import itself", () => {
  const imports = new Map(Object.entries({ a: ["b", "node:fs"], b: ["c"] }));
  refuseCycles(imports);
  expect(() => refuseCycles(imports.set("c", ["b"]))).toThrow("b imports itself");
});
