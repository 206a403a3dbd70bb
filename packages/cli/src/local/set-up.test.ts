import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { claimDataDir } from "./set-up.ts";

test("claimDataDir names what is in the place of the directory", async () => {
  const directory = testProcesses().directory();
  const path = join(directory, "file");
  await writeFile(path, "");
  await expect(claimDataDir(path, 3)).rejects.toThrow(`cannot create the directory ${path}`);
});
