import { readFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";
import { expect, test } from "vitest";
import { parse } from "../tidy/source.ts";
import { readTree, root } from "../tree.ts";
import { guards } from "./checks.ts";

/** Returns the functions and methods of a file, in the form in which a guard names them. */
function functionsIn(path: string): string[] {
  const text = readFileSync(join(root, "packages/forming/src", path), "utf8");
  return parse({ path, text }).statements.flatMap((node) => {
    if (ts.isFunctionDeclaration(node)) return [`${path} ${node.name?.text}`];
    if (!ts.isClassDeclaration(node)) return [];
    return node.members
      .filter((member) => ts.isFunctionLike(member))
      .map(({ name }) => `${path} ${node.name?.text}.${name?.getText() ?? "constructor"}`);
  });
}

test("the guards in the models are exactly those that are listed", () => {
  const used = readTree(join(root, "scripts/model"), (path) => path.endsWith(".pml")).flatMap(
    ({ text }) => text.match(/(?<=(?<!#define )\b(?:HAS|GUARD)\()\w+/g) ?? [],
  );
  expect(new Set(used)).toEqual(new Set(Object.keys(guards)));
});

test("every guard names the functions that keep it, and they exist", () => {
  const rows = Object.entries(guards).map(([name, [, , , ...keptBy]]) => ({ name, keptBy }));
  const paths = new Set(
    rows.flatMap(({ keptBy }) => keptBy.map((code) => code.replace(/ .*/, ""))),
  );
  const functions = new Set([...paths].flatMap(functionsIn));
  const unkept = rows.filter(
    ({ keptBy }) => keptBy.length === 0 || keptBy.some((code) => !functions.has(code)),
  );
  expect(unkept).toEqual([]);
});
