import { importsOf, resolveRelative } from "./imports.ts";
import { type Finding, isTest, isTypeScript, type SourceText } from "./source.ts";

/** Files that are started, or imported by the name of their package. */
const entry = /^examples\/|\/(index|internal|testing|main)\.ts$/;

/** Folders whose purpose is to serve tests. */
const harness = /^scripts\/(machines|manual|processes|reference|suite)\//;

/** A source file that tests import is also imported by another. To knip, a test is a user like any other. */
export function noneOnlyTested(files: readonly SourceText[]): readonly Finding[] {
  const code = files.filter(isTypeScript);
  const sources = code.filter((file) => !isTest(file));
  const [tested, used] = [importedBy(code.filter(isTest)), importedBy(sources)];
  const message = "only tests import this file: delete it, or move it to test/";
  return sources
    .filter(({ path }) => tested.has(path) && !used.has(path))
    .filter(({ path }) => !entry.test(path) && !harness.test(path))
    .map(({ path }) => ({ path, line: 1, rule: "only-tested", message }));
}

function importedBy(files: readonly SourceText[]): ReadonlySet<string> {
  return new Set(
    files.flatMap((file) =>
      importsOf(file).map(({ specifier }) => resolveRelative(file.path, specifier)),
    ),
  );
}
