import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { chosenStages, type Stage } from "../stage.ts";
import { root } from "../tree.ts";
import { pathNamed, testFolders } from "./projects.ts";

/** What a run of `npm test` or `npm run test:all` consists of. */
export interface Choice {
  readonly stages: readonly Stage[];
  /** The folders and files whose tests run, from the root of the repository. */
  readonly paths: readonly string[];
  /** Whether the tests run at their long size. */
  readonly isLong: boolean;
  /** If this is set, only the tests with this tag run. */
  readonly tag?: string;
}

/**
 * What the command line selects of `stages` and of the tests. `--all` comes first in that of
 * `npm run test:all`. Throws `RangeError`, with the usage, for an unknown name.
 */
export function choiceOf(stages: readonly Stage[], args: readonly string[]): Choice {
  const isLong = args[0] === "--all";
  const words = args.slice(isLong ? 1 : 0);
  const compilers = stages.filter(({ name }) => name === "build" || name === "types");
  if (words.length === 0) {
    return { stages: isLong ? stages : compilers, paths: testFolders, isLong };
  }
  if (isLong && words.join(" ") === "--after-test") {
    return { stages, paths: testFolders, isLong, tag: "long" };
  }
  if (words.join(" ") === "--only tests") return { stages: [], paths: testFolders, isLong };
  if (words[0] === "--only") return { stages: chosenStages(stages, words), paths: [], isLong };
  return { stages: compilers, paths: words.map(existingPath), isLong };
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
