import { randomBytes } from "node:crypto";
import { utimes, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { withFile } from "./file.ts";

test("withFile reads within blocks, across them and beyond the end, and notices a change", async () => {
  const folder = testProcesses().directory();
  const [path, bytes] = [join(folder, "db"), randomBytes(300_000)];
  await writeFile(path, bytes);
  await withFile(path, undefined, async (file) => {
    for (const offset of [0, 131_072, 126_976, 126_977, 5, 299_000, 300_000]) {
      const found = await file.read(offset, 4096);
      expect(found.equals(bytes.subarray(offset, offset + 4096)), `at ${offset}`).toBe(true);
    }
    await file.checkUnchanged();
    await utimes(path, 1, 1);
    await expect(file.checkUnchanged()).rejects.toMatchObject({ code: "locked" });
  });
});
