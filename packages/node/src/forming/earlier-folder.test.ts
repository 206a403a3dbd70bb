import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { folderWithLog } from "./earlier-folder.ts";

test("an instance goes on in the folder of a fixed member, if there is only one", async () => {
  const root = testProcesses().directory();
  const logIn = (name: string): Promise<void> =>
    writeFile(join(root, name, "0000000000000001.wal"), "");
  for (const name of ["1", "2", "3"]) await mkdir(join(root, name));
  expect(await folderWithLog(root)).toBe(root);
  await logIn("2");
  expect(await folderWithLog(root)).toBe(join(root, "2"));
  await logIn("3");
  await expect(folderWithLog(root)).rejects.toThrow(/logs of several processes/);
  await logIn("");
  expect(await folderWithLog(root)).toBe(root);
});
