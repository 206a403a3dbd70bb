import { posix } from "node:path";
import type { SourceText } from "../tidy/source.ts";
import { isWithin } from "./projects.ts";

const effort = "scripts/suite/effort.ts";

/** The test files that do more in `npm run test:all` than in `npm test`. */
export interface LongFiles {
  /**
   * Those of which any test may differ: they are called `*.long.test.ts`, or choose sizes with `effort.ts`,
   * themselves or through other files.
   */
  readonly whole: readonly string[];
  /** Those that only add tests with `longTest`. */
  readonly partly: readonly string[];
}

/** Finds them in `paths`. */
export function longTestFiles(
  paths: readonly string[],
  readFiles: () => readonly SourceText[],
): LongFiles {
  if (paths.length === 0) return { whole: [], partly: [] };
  const importers = new Map<string, string[]>();
  const [whole, partly] = [new Set([effort]), new Set<string>()];
  for (const { path, text } of readFiles()) {
    if (path.endsWith(".long.test.ts")) whole.add(path);
    for (const [, onlyLongTest, specifier = ""] of text.matchAll(imports)) {
      const imported = posix.join(posix.dirname(path), specifier);
      if (imported === effort && onlyLongTest !== undefined) partly.add(path);
      else importers.set(imported, [...(importers.get(imported) ?? []), path]);
    }
  }
  const testsReaching = (reached: Set<string>): string[] => {
    // A set is iterated to its end, even if it grows meanwhile.
    for (const path of reached) for (const other of importers.get(path) ?? []) reached.add(other);
    return [...reached].filter(
      (path) => path.endsWith(".test.ts") && paths.some((folder) => isWithin(path, folder)),
    );
  };
  return {
    whole: testsReaching(whole),
    partly: testsReaching(partly).filter((path) => !whole.has(path)),
  };
}

const imports = /(\{ longTest \})? from "(\.[^"]+)";$/gm;
