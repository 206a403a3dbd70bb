import { expect, test } from "vitest";
import { neverFetched } from "./registry.ts";

/** The cases write `NAME`, so that this file keeps the rule. */
function findingsOf(text: string, path = "README.md") {
  return neverFetched({ path, text: text.replaceAll("NAME", "quorate") });
}

test.each([
  "echo $(npx NAME secret)",
  "Run `npx NAME`.",
  "npx --yes NAME@latest status",
  "npx -p NAME NAME status",
  "npx --package=NAME status",
  "Run `npx\nNAME status`.",
  "// Run npx\n// NAME status",
  "npm exec -- NAME status",
  "bunx NAME",
  "pnpm dlx NAME",
  "yarn dlx NAME",
  "RUN npm install --global NAME",
  "npm i express NAME@0.9.0",
  "Run npm install NAME.",
  "yarn global add NAME",
  "pnpm add @NAME/core",
  "deno run -A npm:NAME status",
])("neverFetched refuses %j", (text) => {
  expect(findingsOf(`\n${text}`)).toMatchObject([{ line: 2, rule: "never-fetched" }]);
});

test.each([
  "npx --no-install NAME secret",
  "npx vitest run NAME",
  "npm install ./NAME.tgz",
  "npm install NAME.tgz",
  "npm install --global /NAME.tgz",
  'npm install "git+file:///PATH/TO/NAME"',
  "npm install express && NAME status",
  "npm rebuild NAME",
])("neverFetched accepts %j", (text) => {
  expect(findingsOf(text)).toEqual([]);
});

test("neverFetched refuses an example that depends on a version of the package", () => {
  const path = "examples/shop/package.json";
  expect(findingsOf('{ "dependencies": { "NAME": "0.9.0" } }', path)).toHaveLength(1);
  expect(findingsOf('{ "dependencies": { "NAME": "file:NAME.tgz" } }', path)).toEqual([]);
});
