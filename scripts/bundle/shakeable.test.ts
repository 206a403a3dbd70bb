import { compileFunction } from "node:vm";
import { expect, test } from "vitest";
import { bundle } from "./bundler.ts";
import { withPureDeclarations, withStaticImports } from "./shakeable.ts";

const declarations = `const table = make(1), fields = { table };
var Marked = class { static { make(this); } };
var Derived = class extends make(Marked) {};`;

/** What a bundler leaves of `code`, of which nothing is imported. */
async function leftOf(code: string): Promise<string> {
  const plugins = [{ name: "text", resolveId: (id: string) => id, load: () => code }];
  const [chunk] = await bundle({ input: "chunk.mjs", platform: "neutral", plugins });
  return chunk.code;
}

test("withPureDeclarations lets a bundler drop what nothing uses", async () => {
  expect(await leftOf(declarations)).toContain("make(");
  expect(await leftOf(withPureDeclarations(declarations))).not.toContain("make(");
});

test("withPureDeclarations keeps values, lines and the names of classes", () => {
  const code = withPureDeclarations(declarations);
  const run = compileFunction(`${code} return [fields, Marked.name, Derived.name];`, ["make"]);
  const found: unknown = Reflect.apply(run, undefined, [(value: unknown) => value]);
  expect(found).toEqual([{ table: 1 }, "Marked", "Derived"]);
  expect(code.split("\n")).toHaveLength(3);
});

test.for(["table.set(1, 2);", "const [a, b] = pair;"])(
  "withPureDeclarations refuses %s",
  (code) => {
    expect(() => withPureDeclarations(code)).toThrow(`makes the value: ${code}`);
  },
);

test("withStaticImports imports only the names that are taken", () => {
  const code = 'async function f(): Promise<void> { const { a, b: c } = await import("./x.ts"); }';
  expect(withStaticImports(code)).toBe(
    "async function f(): Promise<void> { const { a, b: c } = await { a: late0.a, b: late0.b }; }\n" +
      'import * as late0 from "./x.ts";',
  );
});

test.for(['(await import("./x.ts")).a;', "const { a } = await import(path);"])(
  "withStaticImports refuses %s",
  (code) => expect(() => withStaticImports(code)).toThrow("const { name } = await import"),
);
