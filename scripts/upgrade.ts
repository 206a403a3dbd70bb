import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { outputOf, runTool } from "./child.ts";
import { Progress } from "./progress.ts";
import { root } from "./tree.ts";
import { packedProgram } from "./upgrade/program.ts";
import { followProgress, progressReporter } from "./vitest-run.ts";

const tests = join(root, "packages/cli/test");

/**
 * `npm run upgrade -- REVISION [--keep]`: packs the command of an earlier revision into one file, and runs
 * the tests of upgrades from it. With `--keep`, the file is put among those of releases, from which
 * `npm run test:all` upgrades.
 */
async function main([revision = "-", ...rest]: readonly string[]): Promise<number> {
  const isKept = rest.join() === "--keep";
  if (revision.startsWith("-") || (rest.length > 0 && !isKept)) {
    console.error("usage: npm run upgrade -- REVISION [--keep]");
    return 2;
  }
  const folder = await mkdtemp(join(tmpdir(), "quorate-upgrade-"));
  const files = (await readdir(join(tests, "e2e"))).filter((name) =>
    /^upgrade.*\.test\.ts$/.test(name),
  );
  const progress = new Progress("packing and test files", 1 + files.length);
  try {
    const words = ["rev-parse", "--verify", "--short=7", `${revision}^{commit}`];
    const commit = (await outputOf("git", words)).trim();
    const path = join(isKept ? join(tests, "released") : folder, `${commit}.mjs.br`);
    progress.print(`packing ${commit} into ${path} …`);
    await writeFile(path, await packedProgram(commit, folder));
    progress.advance();
    process.env["UPGRADE_FROM"] = path;
    // A revision from before instances or hosts leaves their files without a test.
    const args = [
      "run",
      join(tests, "e2e/upgrade"),
      "--passWithNoTests",
      "--reporter=default",
      progressReporter,
    ];
    const onLine = followProgress(progress, (line) => progress.print(line));
    return (await runTool("vitest", args, { onLine, env: { LONG: "1" } })).ok ? 0 : 1;
  } catch (error) {
    progress.print(error instanceof Error ? error.message : String(error), console.error);
    return 1;
  } finally {
    progress.end();
    await rm(folder, { recursive: true, force: true });
  }
}

process.exitCode = await main(process.argv.slice(2));
