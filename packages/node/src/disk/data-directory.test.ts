import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { numberedFoldersIn } from "./data-directory.ts";

test("lists the numbered folders by number, and tells a missing directory from an empty one", async () => {
  const root = testProcesses().directory();
  for (const name of ["10", "2", "0", "03", "4a"]) await mkdir(join(root, name));
  await writeFile(join(root, "5"), "");
  expect(await numberedFoldersIn(root)).toEqual([join(root, "2"), join(root, "10")]);
  expect(await numberedFoldersIn(join(root, "2"))).toEqual([]);
  expect(await numberedFoldersIn(join(root, "6"))).toBeUndefined();
});
