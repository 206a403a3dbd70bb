import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { samplesOf } from "../../../scripts/suite/released-bytes.ts";

const packages = join(import.meta.dirname, "../..");
const sharedName =
  /(?:Symbol\.for\("quorate\.|processWide(?:<.*?>)?\("|recognizeCopies\(this, ")([\w.]+)"/g;

function sharedNamesIn(source: string): readonly string[] {
  return readdirSync(source, { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".ts") && !path.endsWith(".test.ts"))
    .flatMap((path) => [...readFileSync(join(source, path), "utf8").matchAll(sharedName)])
    .map(([, name]) => `quorate.${name}`);
}

test("the symbols by which copies of the library find each other keep their names", () => {
  const names = readdirSync(packages).flatMap((name) => sharedNamesIn(join(packages, name, "src")));
  expect(new Set(names)).toEqual(new Set(samplesOf(import.meta.url, "Symbol")));
});
