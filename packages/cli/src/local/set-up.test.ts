import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { claimDataDir } from "./set-up.ts";

test("claimDataDir names what is in the place of the directory", async () => {
  const directory = await mkdtemp(join(tmpdir(), "quorate-claim-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const path = join(directory, "file");
  await writeFile(path, "");
  await expect(claimDataDir(path, 3)).rejects.toThrow(`cannot create the directory ${path}`);
});
