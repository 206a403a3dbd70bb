import { runTool } from "./child.ts";
import { type Verdict, verdictOf } from "./stage.ts";

/** Looks for unused files, exports and dependencies in the repository at `folder`. */
export async function checkDeadCode(folder: string): Promise<Verdict> {
  return verdictOf([await runTool("knip", ["--no-progress"], { folder })]);
}
