import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { minified, withoutBlanks } from "./compact.ts";

test("withoutBlanks keeps names and lines", () => {
  const code = "function add(left, right) {\n\treturn left + right;\n}\n";
  expect(withoutBlanks(code)).toBe("function add(left,right){\nreturn left+right;\n}\n");
});

test.for([
  'f("§ 😀"," , ",/ , /)',
  "f(` , \n\t${a} , `)",
  "a+ +b- -c",
  "1 .toFixed()",
  "/a/ instanceof é",
])("withoutBlanks keeps the blanks of %j", (code) => {
  expect(withoutBlanks(`x = ${code} ;`)).toBe(`x=${code};`);
});

test("withoutBlanks refuses to change a program", () => {
  expect(() => withoutBlanks("x = typeof \\u0061;")).toThrow("a blank that matters");
});

test("minified shortens variables, but not the names of classes", () => {
  const code = minified(`
    class Failure {}
    function twice(lengthy) { return lengthy * 2; }
    exports.all = [Failure, twice];`);
  expect(code).not.toContain("lengthy");
  const program = `${code}; exports.all[0].name + exports.all[1](2)`;
  expect(runInNewContext(program, { exports: {} })).toBe("Failure4");
});
