import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { chosenStages, type Stage } from "../stage.ts";
import { root } from "../tree.ts";
import { pathNamed, testFolders } from "./projects.ts";

/** What a run of `npm test` consists of. */
export interface Choice {
  readonly stages: readonly Stage[];
  /** The folders and files whose tests run, from the root of the repository. */
  readonly paths: readonly string[];
}

/**
 * What the command line selects of `stages` and of the tests.
 * Throws `RangeError`, with the usage, for an unknown name.
 */
export function choiceOf(stages: readonly Stage[], words: readonly string[]): Choice {
  const compilers = stages.filter(({ name }) => name === "build" || name === "types");
  if (words.length === 0) return { stages: compilers, paths: testFolders };
  if (words.join(" ") === "--only tests") return { stages: [], paths: testFolders };
  if (words[0] === "--only") return { stages: chosenStages(stages, words), paths: [] };
  return { stages: compilers, paths: words.map(existingPath) };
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
