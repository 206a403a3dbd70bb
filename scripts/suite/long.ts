import { posix } from "node:path";
import type { SourceText } from "../tidy/source.ts";
import { isWithin } from "./projects.ts";

const effort = "scripts/suite/effort.ts";

/**
 * The test files in `paths` that do more in `npm run test:all` than in `npm test`: those called
 * `*.long.test.ts`, and those that import `effort.ts`, themselves or through other files.
 */
export function longTestFiles(
  paths: readonly string[],
  readFiles: () => readonly SourceText[],
): readonly string[] {
  if (paths.length === 0) return [];
  const importers = new Map<string, string[]>();
  const reached = new Set([effort]);
  for (const { path, text } of readFiles()) {
    if (path.endsWith(".long.test.ts")) reached.add(path);
    for (const [, specifier = ""] of text.matchAll(/ from "(\.[^"]+)";$/gm)) {
      const imported = posix.join(posix.dirname(path), specifier);
      importers.set(imported, [...(importers.get(imported) ?? []), path]);
    }
  }
  // A set is iterated to its end, even if it grows meanwhile.
  for (const path of reached) for (const other of importers.get(path) ?? []) reached.add(other);
  return [...reached].filter(
    (path) => path.endsWith(".test.ts") && paths.some((folder) => isWithin(path, folder)),
  );
}
