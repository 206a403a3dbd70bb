import { posix } from "node:path";
import { programs, subpaths, workers } from "../bundle/subpaths.ts";
import { importsOf, resolveRelative } from "./imports.ts";
import { readManifest } from "./manifest.ts";
import { type Finding, isOfOtherTool, isTest, isTypeScript, type SourceText } from "./source.ts";

/**
 * Every source file is reachable from an entry point: an export of a package, a command, a script in the root
 * manifest, a tool's configuration, or an example. Code that only tests reach is dead; files for tests must
 * be reached by tests.
 */
export function noDeadFiles(files: readonly SourceText[]): readonly Finding[] {
  const byPath = new Map(files.map((file) => [file.path, file]));
  const entryPoints = files.flatMap((file) => entryPointsOf(file, byPath));
  const tests = files.filter(({ path }) => path.endsWith(".test.ts")).map(({ path }) => path);
  const live = reach(entryPoints, byPath);
  const tested = reach(tests, byPath);
  return files
    .filter(
      (file) =>
        isTypeScript(file) &&
        /^(packages|bench|conformance|fuzz|scripts|examples)\//.test(file.path),
    )
    .filter((file) => !live.has(file.path) && !(isTest(file) && tested.has(file.path)))
    .map(({ path }) => {
      const message = tested.has(path) ? "only tests reach this file" : "nothing reaches this file";
      return { path, line: 1, rule: "no-dead-files", message };
    });
}

/** The entry points that `file` provides, if it is a manifest, a configuration or an example. */
function entryPointsOf(
  file: SourceText,
  byPath: ReadonlyMap<string, SourceText>,
): readonly string[] {
  if (/^examples\/[^/]+\/[^/]+\.ts$/.test(file.path)) return [file.path];
  if (isOfOtherTool(file) || /^[^/]+\.config\.ts$/.test(file.path)) return [file.path];
  // index.html loads it.
  if (file.path === "packages/dashboard/src/main.tsx") return [file.path];
  if (posix.basename(file.path) !== "package.json") return [];
  const folder = posix.dirname(file.path);
  const manifest = readManifest(file);
  const commands = [...manifest.bin.values()].map((path) => posix.join(folder, path));
  const scripts = [...manifest.scripts.values()].flatMap((script) =>
    [...script.matchAll(/\bnode (\S+\.m?js)\b/g)].map(([, path]) => posix.join(folder, path ?? "")),
  );
  return [
    ...manifest.sources.map((path) => posix.join(folder, path)),
    ...commands,
    ...(folder === "."
      ? [...Object.values({ ...programs, ...workers }), ...subpaths.map(({ source }) => source)]
      : []),
    ...scripts.map((path) => sourceOf(path, byPath)),
  ];
}

/** The source file for a path into a build: `bench/dist/main.js` → `bench/src/main.ts`. */
function sourceOf(path: string, byPath: ReadonlyMap<string, SourceText>): string {
  const source = path.replace(/\.js$/, ".ts");
  const candidates = [
    path,
    source,
    source.replace("/dist/", "/src/"),
    source.replace("/dist/", "/"),
  ];
  return candidates.find((candidate) => byPath.has(candidate)) ?? path;
}

function reach(
  from: readonly string[],
  byPath: ReadonlyMap<string, SourceText>,
): ReadonlySet<string> {
  const reached = new Set<string>();
  const waiting = [...from];
  for (let path = waiting.pop(); path !== undefined; path = waiting.pop()) {
    const file = byPath.get(path);
    if (file === undefined || reached.has(path)) continue;
    reached.add(path);
    for (const { specifier } of importsOf(file)) {
      if (specifier.startsWith(".")) {
        waiting.push(sourceOf(resolveRelative(path, specifier), byPath));
      }
    }
  }
  return reached;
}
