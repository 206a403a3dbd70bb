import { runTool } from "./child.ts";
import { type Verdict, verdictOf } from "./stage.ts";

/** Looks for unused files, exports and dependencies in the repository at `folder`. */
export async function checkDeadCode(folder: string): Promise<Verdict> {
  return verdictOf([await runTool("knip", ["--no-progress"], { folder })]);
}

/** Looks for source files that only tests import, with the patterns of `knip.json` that end in `!`. */
export async function checkOnlyTested(folder: string): Promise<Verdict> {
  const args = ["--no-progress", "--production", "--include", "files"];
  return verdictOf([await runTool("knip", args, { folder })]);
}
