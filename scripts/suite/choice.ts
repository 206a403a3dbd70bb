import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { runTool } from "../child.ts";
import { chosenStages, type Stage, verdictOf } from "../stage.ts";
import { root } from "../tree.ts";
import { isWithin, pathNamed, testFolders } from "./projects.ts";

/** What a run of `npm test` consists of. */
export interface Choice {
  readonly stages: readonly Stage[];
  /** The folders and files whose tests run, from the root of the repository. */
  readonly paths: readonly string[];
}

/** The stages that are about the repository as a whole, and are left out for a part of it. */
const wholeStages = new Set(["dead-code", "boundaries", "examples"]);

/** What the command line of `npm test` selects. Throws `RangeError`, with the usage, for an unknown name. */
export function choiceOf(checks: readonly Stage[], args: readonly string[]): Choice {
  if (args.length === 0) return { stages: checks, paths: testFolders };
  if (args.join(" ") === "--only tests") return { stages: [], paths: testFolders };
  if (args[0] === "--only") return { stages: chosenStages(checks, args), paths: [] };
  const paths = args.map(existingPath);
  const linted = testFolders.filter((folder) => paths.some((path) => isWithin(path, folder)));
  const lint: Stage = {
    name: "lint",
    run: async () => verdictOf([await runTool("oxlint", ["--deny-warnings", ...linted])]),
  };
  const stages = checks.filter(({ name }) => !wholeStages.has(name));
  return { stages: stages.map((stage) => (stage.name === lint.name ? lint : stage)), paths };
}

function existingPath(word: string): string {
  const path = pathNamed(word);
  if (path !== undefined && existsSync(join(root, path))) return path;
  throw new RangeError(
    `${JSON.stringify(word)} is no package, nor a path in one\n` +
      "usage: npm test [-- PACKAGE[/PATH]… | --only STAGE… | --only tests]\n" +
      `where PACKAGE is one of: ${testFolders.map((folder) => basename(folder)).join(", ")}`,
  );
}
