import { expect, test } from "vitest";
import { variablesListed, variablesTested } from "./variables.ts";

test("variablesTested finds those that a text or a table names, and no test has", () => {
  const lines = [
    "Set `QUORATE_A` and QUORATE_A_B=1.",
    "| `QUORATE_…` | meaning |",
    "| `A`, `C` | see `D` |",
    "",
    "| `E` | another table |",
  ];
  const findings = variablesTested([
    { path: "docs/a.md", text: lines.join("\n") },
    { path: "packages/app/test/a.test.ts", text: '{ QUORATE_A: "1" }' },
    { path: "packages/app/src/a.ts", text: "QUORATE_C" },
  ]);
  expect(findings.map(({ line, message }) => `${line}: ${message}`)).toEqual([
    "1: no test uses QUORATE_A_B",
    "3: no test uses QUORATE_C",
  ]);
});

test("variablesListed finds those that the library or a page names, and the list lacks", () => {
  const findings = variablesListed([
    { path: "packages/node/src/system/variables.ts", text: 'const settings = ["A"];' },
    { path: "packages/cli/src/a.ts", text: 'option.env("QUORATE_A");\noption.env("QUORATE_C");' },
    { path: "docs/a.md", text: "Set `QUORATE_A_B`." },
    { path: "packages/cli/test/a.test.ts", text: "QUORATE_D" },
  ]);
  expect(findings.map(({ path, line }) => `${path}:${line}`)).toEqual([
    "packages/cli/src/a.ts:2",
    "docs/a.md:1",
  ]);
});
