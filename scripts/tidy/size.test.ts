import { expect, test } from "vitest";
import { fileSize, functionSize } from "./size.ts";

const path = "packages/core/src/x.ts";
const lines = (count: number): string => "const a = 1;\n".repeat(count);

test("fileSize refuses a file of 401 lines, and not one of 400", () => {
  expect(fileSize({ path, text: lines(401) })).toMatchObject([
    { path, line: 1, rule: "file-size" },
  ]);
  expect(fileSize({ path, text: lines(400) })).toEqual([]);
  expect(fileSize({ path: "README.md", text: lines(401) })).toEqual([]);
});

test("functionSize refuses a function of 71 lines, and not one of 70", () => {
  const body = (count: number): string => `{\n${lines(count - 2)}}`;
  for (const head of ["function f() ", "const f = () => ", "class C { f() "]) {
    const tail = head.startsWith("class") ? " }" : ";";
    expect(functionSize({ path, text: head + body(71) + tail }), head).toMatchObject([
      { line: 1, rule: "function-size", message: "f has 71 lines of code, at most 70" },
    ]);
    expect(functionSize({ path, text: head + body(70) + tail }), head).toEqual([]);
  }
});

test("comments and blank lines count towards no limit, but text that looks like them does", () => {
  const prose = "// A reason.\n\n/**\n * A description.\n */\n".repeat(100);
  const findings = (code: string): readonly unknown[] => {
    const file = { path, text: `function f() {\n${code}${lines(68)}}` };
    return [...fileSize(file), ...functionSize(file)];
  };
  expect(findings(prose)).toEqual([]);
  expect(findings(`f(\`${prose}\`);\n`)).toHaveLength(2);
});

test("functionSize lets a group of tests be long, and no test in it", () => {
  const group = (inner: string): string => `describe("x", () => {\n${inner}});\n`;
  expect(functionSize({ path, text: group(lines(100)) })).toEqual([]);
  const inner = `test("y", () => {\n${lines(100)}});\n`;
  expect(functionSize({ path, text: group(inner) })).toMatchObject([{ line: 2 }]);
});
