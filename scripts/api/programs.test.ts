// @module-tag long
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { transformSync } from "rolldown/utils";
import { test } from "vitest";
import { sampled } from "../suite/effort.ts";
import { run } from "../child.ts";
import { root } from "../tree.ts";

const programs = join(root, "scripts/api/programs");
const files = readdirSync(programs, { recursive: true, encoding: "utf8" });
const names = sampled(files.filter((name) => name.endsWith(".mts")).toReversed(), 2);

// The stage `api` checks their types. They check their own results.
test.concurrent.for(names)("the program %s runs", async (name, { expect, onTestFinished }) => {
  // Inside the repository, where the names of the packages lead to the bundle.
  mkdirSync(join(root, "scripts/dist"), { recursive: true });
  const folder = mkdtempSync(join(root, "scripts/dist/program-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const { code } = transformSync(name, readFileSync(join(programs, name), "utf8"));
  writeFileSync(join(folder, "main.mjs"), code);
  expect(await run(process.execPath, ["main.mjs"], { folder })).toMatchObject({
    ok: true,
    output: "",
  });
});
