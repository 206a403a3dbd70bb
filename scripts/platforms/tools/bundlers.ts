import assert from "node:assert/strict";
import { copyFileSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { addPackages } from "./packages.ts";
import { node, programs } from "./project.ts";

/** Bundles an application in `folder` with webpack and esbuild, and runs it where nothing is installed. */
export async function tryBundlers(folder: string): Promise<void> {
  await addPackages(folder, ["esbuild@0.28.2", "webpack@5.114.3"]);
  for (const name of ["bundle.mjs", "bundled.mjs"]) {
    copyFileSync(join(programs, name), join(folder, name));
  }
  const alone = mkdtempSync(`${folder}alone`);
  try {
    assert.equal(await node(folder, "bundle.mjs", alone), "", "a bundler warns");
    const files = readdirSync(alone).filter((name) => /\.[cm]js$/.test(name));
    assert.deepEqual(files.toSorted(), ["esbuild.cjs", "esbuild.mjs", "webpack.cjs"]);
    for (const file of files) {
      assert.match(
        await node(alone, file),
        /^ran, page 200, worker 200, user 200, client 1$/m,
        file,
      );
    }
  } finally {
    rmSync(alone, { recursive: true, force: true });
  }
}
