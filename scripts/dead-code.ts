import { runTool } from "./child.ts";
import { type Verdict, verdictOf } from "./stage.ts";

/**
 * Looks for unused files, exports and dependencies in the repository at `folder`. A second pass leaves out
 * the tests, and so finds the source files that only tests import. That pass uses the patterns of
 * `knip.json` that end in `!`.
 */
export async function checkDeadCode(folder: string): Promise<Verdict> {
  return verdictOf([
    await runTool("knip", ["--no-progress"], { folder }),
    await runTool("knip", ["--no-progress", "--production", "--include", "files"], { folder }),
  ]);
}
