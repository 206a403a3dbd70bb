import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { root } from "../tree.ts";
import { planRelease } from "./edits.ts";

function treeOf(version: string, changelog: string): { path: string; text: string }[] {
  const json = (value: unknown): string => JSON.stringify(value, null, 2);
  return Object.entries({
    "CHANGELOG.md": changelog,
    "package.json": json({
      name: "quorate",
      version,
      devDependencies: { quorate: "file:.", other: "0.9.0" },
    }),
    "packages/wal/package.json": json({
      name: "@quorate/wal",
      version,
      peerDependencies: { quorate: version },
      devDependencies: { "@quorate/core": version },
    }),
    "packages/runtime/src/inner/version.ts": `export const version = "${version}";`,
  }).map(([path, text]) => ({ path, text }));
}

const tree = treeOf("0.9.0", "## Unreleased\n\n### Added\n\n## 0.8.0\n");

test("planRelease releases the present version, and then gives all packages the next one", () => {
  const [changelog, ...afterwards] = treeOf(
    "0.10.0",
    "## Unreleased\n\n## 0.9.0 (2027-01-02)\n\n### Added\n\n## 0.8.0\n",
  );
  const plan = planRelease([...tree, { path: "README.md", text: "0.9.0" }], "2027-01-02");
  expect(plan).toEqual({ version: "0.9.0", changelog, next: "0.10.0", afterwards });
  expect(planRelease(tree, "", "1.0.0").afterwards).toEqual(treeOf("1.0.0", "").slice(1));
});

test("planRelease empties the list of breaks", () => {
  const path = "scripts/promise/breaks.ts";
  const [head] = readFileSync(join(root, path), "utf8").split(" = [");
  const text = `${head} = [\n  { edit: ["a = [1];", "b"] },\n];\n`;
  const { afterwards } = planRelease([...tree, { path, text }], "");
  expect(afterwards).toContainEqual({ path, text: `${head} = [];\n` });
});

test.for(["", "v1.0.0", "1.0", "1.00.0", "minor"])(
  "planRelease refuses %j as a version",
  (next) => {
    expect(() => planRelease(tree, "", next)).toThrow("is not a version");
  },
);

test.for(["0.9.0", "0.8.10"])("planRelease refuses to go from 0.9.0 to %s", (next) => {
  expect(() => planRelease(tree, "", next)).toThrow("is not later");
});

test("planRelease refuses a release about which the changelog says nothing", () => {
  const silent = treeOf("0.9.0", "## Unreleased\n\n## 0.8.0\n\nAll.\n");
  expect(() => planRelease(silent, "")).toThrow("has nothing under");
});
