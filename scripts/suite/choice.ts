import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { runTool } from "../child.ts";
import { chosenStages, type Stage, verdictOf } from "../stage.ts";
import { root } from "../tree.ts";
import { isWithin, pathNamed, testFolders } from "./projects.ts";

/** What a run of `npm test` or `npm run test:all` consists of. Paths are from the root of the repository. */
export interface Choice {
  readonly stages: readonly Stage[];
  /** The folders and files whose tests run at their quick size. */
  readonly quick: readonly string[];
  /** Those whose long tests run. */
  readonly long: readonly string[];
}

/** The stages that make sense for a part of the repository. */
const partStages = new Set(["build", "types", "lint", "format", "tidy"]);

/**
 * What the command line selects. `--all` comes first in that of `npm run test:all`. Throws `RangeError`, with
 * the usage, for an unknown name.
 */
export function choiceOf(
  checks: readonly Stage[],
  longChecks: readonly Stage[],
  args: readonly string[],
): Choice {
  const isAll = args[0] === "--all";
  const words = args.slice(isAll ? 1 : 0);
  const stages = isAll ? [...checks, ...longChecks] : checks;
  const testsIn = (paths: readonly string[]): Omit<Choice, "stages"> => ({
    quick: paths,
    long: isAll ? paths : [],
  });
  if (words.length === 0) return { stages, ...testsIn(testFolders) };
  if (isAll && words.join(" ") === "--after-test") {
    return { stages: longChecks, quick: [], long: testFolders };
  }
  if (words.join(" ") === "--only tests") return { stages: [], ...testsIn(testFolders) };
  if (words[0] === "--only") return { stages: chosenStages(stages, words), ...testsIn([]) };
  const paths = words.map(existingPath);
  const linted = testFolders.filter((folder) => paths.some((path) => isWithin(path, folder)));
  const lint: Stage = {
    name: "lint",
    run: async () => verdictOf([await runTool("oxlint", ["--deny-warnings", ...linted])]),
  };
  const kept = checks.filter(({ name }) => partStages.has(name));
  return {
    stages: kept.map((stage) => (stage.name === lint.name ? lint : stage)),
    ...testsIn(paths),
  };
}

function existingPath(word: string): string {
  const path = pathNamed(word);
  if (path !== undefined && existsSync(join(root, path))) return path;
  throw new RangeError(
    `${JSON.stringify(word)} is no package, nor a path in one\n` +
      "usage: npm test [-- PACKAGE[/PATH]… | --only STAGE… | --only tests]\n" +
      "       npm run test:all [-- the same | --after-test]\n" +
      `where PACKAGE is one of: ${testFolders.map((folder) => basename(folder)).join(", ")}`,
  );
}
