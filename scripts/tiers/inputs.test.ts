import { expect, test } from "vitest";
import { longTest } from "../suite/effort.ts";
import { readTree, root } from "../tree.ts";
import { Inputs } from "./inputs.ts";
import { tiersOf } from "./plan.ts";

const start = "packages/high/test/start.test.ts";

const usual = {
  "package-lock.json": "",
  "bin/quorate.js": "",
  "docs/guides/page.md": "",
  "examples/one/main.ts": "",
  "packages/high/test/other.test.ts":
    'import "./helper.ts"; import "@quorate/low"; import "../../low/src/unused.ts";',
  "packages/high/test/helper.ts": "",
  "packages/high/test/data.txt": "",
  "packages/high/test/program.ts": "",
  "packages/low/package.json": '{ "exports": { ".": { "@quorate/source": "./src/index.ts" } } }',
  "packages/low/src/index.ts": 'export * from "./used.ts"; const advice = "docs/guides/page.md";',
  "packages/low/src/used.ts": "",
  "packages/low/src/unused.ts": "",
  "packages/low/test/cases/one.txt": "",
  "scripts/bundle.ts": "",
  "scripts/suite/setup.ts": 'import "./known-faults.ts";',
  "scripts/suite/known-faults.ts": "",
};

function inputsOf(code: string, more: Record<string, string> = {}, reads = [start]) {
  return new Inputs(new Map(Object.entries({ ...usual, [start]: code, ...more }))).of(reads);
}

test("a test has as inputs the files of its folder that nothing imports, and all unknown files", () => {
  expect(inputsOf("", { "unheard/of.txt": "", "packages/new.ts": "" })).toEqual([
    "package-lock.json",
    "packages/high/test/data.txt",
    "packages/high/test/program.ts",
    start,
    "unheard/of.txt",
  ]);
});

test.each([
  ['import "./helper.ts";', ["packages/high/test/helper.ts"]],
  ['start("packages/low/src/used.ts");', ["packages/low/package.json", "packages/low/src/used.ts"]],
  [
    'await import("@quorate/low");',
    ["packages/low/package.json", "packages/low/src/index.ts", "packages/low/src/used.ts"],
  ],
  ['list("../../low/test/cases/");', ["packages/low/test/cases/one.txt"]],
  ['read(join(guides, "page.md"));', ["docs/guides/page.md"]],
  ["read(`${folder}/node_modules/quorate/docs/guides/page.md`);", ["docs/guides/page.md"]],
  ['// See "docs/guides/page.md".\nimport type { A } from "./helper.ts";', []],
  ['const slow = ["packages/high/test/other.test.ts"];', []],
])("%s adds %j", (code, added) => {
  const without = inputsOf("");
  expect(inputsOf(code).filter((path) => !without.includes(path))).toEqual(added);
});

test("a test that imports the bundle has all of the product as inputs, but no other test", () => {
  const inputs = inputsOf('import { a } from "quorate/sim";');
  expect(inputs).toEqual(expect.arrayContaining(["bin/quorate.js", "packages/low/src/unused.ts"]));
  expect(inputs.filter((path) => /other|helper|page/.test(path))).toEqual([]);
});

test("a stage that reads a folder of the manual has its pages as inputs, and no others", () => {
  const inputs = inputsOf("", { "docs/start/other.md": "" }, ["docs/guides"]);
  expect(inputs.filter((path) => path.startsWith("docs/"))).toEqual(["docs/guides/page.md"]);
});

test("a list in a folder that a stage reads makes inputs of the tests in it", () => {
  const list = { "scripts/mutants/list.ts": `const tests = ["${start}"];` };
  const reads = ["scripts/mutants/list.ts", "scripts/mutants"];
  expect(inputsOf('import "./helper.ts";', list, reads)).toContain("packages/high/test/helper.ts");
});

test("the known faults are an input only of the tests that they list", () => {
  const path = "scripts/suite/known-faults.ts";
  const reads = [start, "scripts/suite/setup.ts"];
  expect(inputsOf("", { [path]: '"packages/high/test/other.test.ts"' }, reads)).not.toContain(path);
  expect(inputsOf("", { [path]: `"${start}"` }, reads)).toContain(path);
  expect(inputsOf(`import "../../../${path}";`)).toContain(path);
});

test("every file is an input of a stage that reads a file which is gone", () => {
  expect(inputsOf("", {}, ["scripts/moved.ts"])).toHaveLength(Object.keys(usual).length + 1);
});

longTest("in this repository, a change repeats the stages that it can affect", () => {
  const texts = new Map(readTree(root, () => true).map(({ path, text }) => [path, text]));
  const inputs = new Inputs(texts);
  const stages = tiersOf([...texts.keys()])
    .second.filter(({ reads }) => reads !== undefined)
    .map(({ name, reads }) => ({ name, paths: new Set(inputs.of(reads)) }));
  const affected = (path: string): readonly string[] =>
    stages.filter(({ paths }) => paths.has(path)).map(({ name }) => name);
  const unaffected = (path: string): readonly string[] =>
    stages.map(({ name }) => name).filter((name) => !affected(path).includes(name));

  expect(unaffected("package-lock.json")).toEqual([]);
  expect(unaffected("packages/core/src/log.ts")).toEqual([
    "platform-files",
    "confinement",
    "models",
  ]);
  expect(affected("scripts/model/arbiter.pml")).toEqual(["models"]);
  expect(affected("packages/cli/test/e2e/roll.long.test.ts")).toEqual(["long-cli"]);
  expect(affected("docs/guides/platforms.md")).toEqual(["kubernetes"]);
  expect(affected("docs/guides/what-survives.md")).not.toContain("kubernetes");
  // Like every example, a manifest counts as part of the product.
  expect(affected("examples/deploy/fly.toml").toSorted()).toEqual(
    ["platform-files", ...affected("examples/recipes/webhook.ts")].toSorted(),
  );
  expect(affected("docs/internals/models.md")).toContain("exploration");
  expect(unaffected("packages/cli/src/main.ts")).toEqual(
    expect.arrayContaining(["exploration", "long-sim"]),
  );
});
