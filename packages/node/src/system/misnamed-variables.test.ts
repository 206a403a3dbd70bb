import { parseEnv } from "node:util";
import { expect, test } from "vitest";
import { restoreNames, swallowedVariables } from "./misnamed-variables.ts";

test.each([
  ["", "/mnt"],
  ["export ", "/mnt"],
  ["  ", "/mnt"],
  ["\r\n", "/mnt"],
  ["# Settings\r\n\r\n", "/mnt"],
  ["# ", undefined],
  ["# Settings\n#", undefined],
  ["OLD_", undefined],
])("after a byte order mark and %j, the variable is %s", (before, value) => {
  const variables: NodeJS.Dict<string> = { ...parseEnv(`\uFEFF${before}QUORATE_BACKUP=/mnt\r\n`) };
  restoreNames(variables);
  expect(variables["QUORATE_BACKUP"]).toBe(value);
  expect(restoreNames(variables)).toEqual([]);
});

test.each([
  ["QUORATE_SECRET", { QUORATE_SECRET: "" }, 1],
  ["AWS_ENDPOINT_URL_S3", {}, 1],
  ["DATABASE_URL", {}, 0],
])("%s is left alone beside %j", (name, others, warningCount) => {
  const warnings = restoreNames(Object.freeze({ [`\uFEFF${name}`]: "hidden", ...others }));
  expect(warnings).toHaveLength(warningCount);
  for (const warning of warnings) expect(warning).toContain(`${name}. That line has no effect`);
  expect(warnings.join()).not.toContain("hidden");
});

test.each([
  ["  # Backups\n", "/mnt"],
  ["   \r\n", "/mnt"],
  ["\t", "/mnt"],
  ["\u00A0", "/mnt"],
  ["\uFEFF", "/mnt"],
  ["[backups]\n", "/mnt"],
  [" \n# Backups\nexport ", "/mnt"],
  ["export  ", "/mnt"],
  ["export\t", "/mnt"],
  ["  # ", undefined],
  [" \n#", undefined],
  ["  # Formerly:\n  # export ", undefined],
])("after another variable and %j, the variable is %s", (before, value) => {
  const variables: NodeJS.Dict<string> = { ...parseEnv(`PORT=1\n${before}QUORATE_BACKUP=/mnt\n`) };
  restoreNames(variables);
  expect(variables["QUORATE_BACKUP"]).toBe(value);
});

test("the warning of a misread line names the variable, and shows no value", () => {
  expect(
    restoreNames({ "export\tQUORATE_SECRET": "hidden", "\u00A0AWS_REGION": "hidden" }),
  ).toEqual([
    expect.stringMatching(/^(?!.*hidden).*misreads before QUORATE_SECRET\. Quorate has set/s),
    expect.stringMatching(/^(?!.*hidden).*misreads before AWS_REGION\. That line has no effect/s),
  ]);
});

test.each([
  [{ EMPTY: "QUORATE_SECRET=hidden" }, 1],
  [{ EMPTY: "export QUORATE_SECRET=hidden" }, 1],
  [{ EXTRA: "QUORATE_SECRET=hidden", QUORATE_SECRET: "hidden" }, 0],
  [{ npm_lifecycle_script: "QUORATE_SECRET=hidden node one.js & node two.js" }, 0],
])("a line that has become a value in %j gets %d warnings", (variables, count) => {
  expect(swallowedVariables(variables)).toEqual(
    Array.from({ length: count }, () => expect.stringMatching(/^QUORATE_SECRET (?!.*hidden)/)),
  );
});
