import { parseEnv } from "node:util";
import { expect, test } from "vitest";
import { restoreNames } from "./misnamed-variables.ts";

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
