import { mkdtempDisposable, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { updateBundle } from "./bundle/update.ts";
import { outputOf, runTool } from "./child.ts";
import { root } from "./tree.ts";
import { packedProgram } from "./upgrade/program.ts";

const tests = join(root, "packages/cli/test");

/**
 * `node scripts/upgrade.ts REVISION [--keep]`: packs the command of an earlier revision into one file, and
 * runs the tests of upgrades from it. With `--keep`, the file is put among those of releases, from which
 * the tiers upgrade.
 */
async function main([revision = "-", ...rest]: readonly string[]): Promise<number> {
  const isKept = rest.join() === "--keep";
  if (revision.startsWith("-") || (rest.length > 0 && !isKept)) {
    console.error("usage: node scripts/upgrade.ts REVISION [--keep]");
    return 2;
  }
  await using folder = await mkdtempDisposable(join(tmpdir(), "quorate-upgrade-"));
  const words = ["rev-parse", "--verify", "--short=7", `${revision}^{commit}`];
  const commit = (await outputOf("git", words)).trim();
  const path = join(isKept ? join(tests, "released") : folder.path, `${commit}.mjs.br`);
  console.log(`packing ${commit} into ${path} …`);
  await writeFile(path, await packedProgram(commit, folder.path));
  await updateBundle(console.error);
  // A revision from before instances or hosts leaves their files without a test.
  const args = ["run", join(tests, "e2e/upgrade"), "--passWithNoTests"];
  const env = { LONG: "1", UPGRADE_FROM: path };
  return (await runTool("vitest", args, { show: true, env })).ok ? 0 : 1;
}

process.exitCode = await main(process.argv.slice(2)).catch((error: unknown) => {
  console.error(error instanceof Error ? error.message : error);
  return 1;
});
