import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { minified, withoutBlanks } from "./compact.ts";

test("withoutBlanks keeps names and the lines of calls", () => {
  const code = "function add(left, right) {\n\treturn left + abs(right);\n}\n";
  expect(withoutBlanks(code)).toBe("function add(left,right){\nreturn left+abs(right)}\n");
});

test("withoutBlanks joins the items of a list, but keeps a line for each call", () => {
  const code = "x = [\n\ta,\n\tf(),\n\t`;\n}`\n];\nif (x) {\n\twhile (g());\n}\n";
  expect(withoutBlanks(code)).toBe("x=[a,\nf(),`;\n}`];\nif(x){\nwhile(g());}\n");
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
