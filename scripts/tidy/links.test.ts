import { expect, test } from "vitest";
import { linksResolve, pathsExist } from "./links.ts";

const other = [
  "# Set-up",
  "## Programs that import `@quorate/…`",
  "## 1.2 [Keys](a.md) & `busy_wait`",
  "## Set-up",
  "```sh",
  "# A comment",
  "```",
].join("\n");

function found(...lines: string[]): readonly string[] {
  const files = [
    { path: "docs/a.md", text: lines.join("\n") },
    { path: "docs/b.md", text: other },
  ];
  return linksResolve(files, (path) => ["src", "src/x.ts"].includes(path)).map(
    ({ line, message }) => `${line}: ${message}`,
  );
}

test("linksResolve accepts links to pages, files, folders and other sites", () => {
  expect(found('[a](b.md "B") ![b](../src/x.ts) [c](../src) [d](https://x.example/#y)')).toEqual(
    [],
  );
});

test("linksResolve names headings as GitHub does", () => {
  const anchors = ["set-up", "programs-that-import-quorate", "12-keys--busy_wait", "set-up-1"];
  expect(found("# Here", "[a](#here)", ...anchors.map((to) => `[a](b.md#${to})`))).toEqual([]);
});

test("linksResolve refuses a missing file in every form of link", () => {
  expect(found("[a", "`b`](c.md)", "[name]: d.md", '<img alt="" src="e.png">')).toEqual([
    "2: c.md leads to no file",
    "3: d.md leads to no file",
    "4: e.png leads to no file",
  ]);
});

test("linksResolve refuses an anchor that is no heading of its page", () => {
  expect(found("[a](#set-up)", "[a](b.md#a-comment)", "[a](../src/x.ts#L1)")).toEqual([
    "1: #set-up leads to no heading",
    "2: b.md#a-comment leads to no heading",
    "3: ../src/x.ts#L1 leads to no heading",
  ]);
});

test("linksResolve refuses a link out of the repository", () => {
  expect(found("[a](../../src)", "[a](/src)")).toEqual([
    "1: ../../src leaves the repository",
    "2: /src leaves the repository",
  ]);
});

test("linksResolve takes nothing in code for a link, and counts its lines", () => {
  expect(found("`f[0](x)`", "```ts", "f[0](x)", "```", "[a](c.md)")).toEqual([
    "5: c.md leads to no file",
  ]);
});

test("pathsExist refuses a missing path, and passes over keys, patterns, links and programs", () => {
  const text = [
    "`docs/b.md` `config/rate` `docs/*.md` [the file",
    "`docs/c.md`](b.md)",
    "```ts",
    "get(`docs/d`)",
    "```",
    "`examples/gone` and `packages/core/gone.ts`",
  ].join("\n");
  const findings = pathsExist([{ path: "docs/a.md", text }], (path) => path === "docs/b.md");
  expect(findings.map(({ line, message }) => `${line}: ${message}`)).toEqual([
    "6: examples/gone is not in the repository",
    "6: packages/core/gone.ts is not in the repository",
  ]);
});

test("pathsExist reads the module layers, and no other code", () => {
  const text = '"log/": "holds the log (`docs/gone.md`)."';
  const files = ["module-layers", "modules"].map((name) => ({
    path: `scripts/tidy/${name}.ts`,
    text,
  }));
  expect(pathsExist(files, () => false)).toMatchObject([{ path: "scripts/tidy/module-layers.ts" }]);
});
