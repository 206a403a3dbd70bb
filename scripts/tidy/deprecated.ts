import { deprecatedIn } from "../bundle/deprecations.ts";
import type { Finding, SourceText } from "./source.ts";

const imports = /^(?:import|export) (?:type )?\{([^}]*)\} from "@quorate\/(\w+)(?:\/(\w+))?"/gm;

/** Deprecated exports are for the programs of earlier releases. Our packages and fuzzers use none. */
export function noDeprecatedImports(files: readonly SourceText[]): readonly Finding[] {
  const texts = new Map(files.map(({ path, text }) => [path, text]));
  const read = (path: string): string => texts.get(path) ?? "";
  const known = new Map<string, ReadonlyMap<string, string>>();
  const deprecatedOf = (folder: string, entry: string | undefined): ReadonlyMap<string, string> => {
    // The first export in a manifest is the one without a path.
    const main = /"\.\/src\/(\w+)\.ts"/.exec(read(`${folder}/package.json`))?.[1] ?? "index";
    const path = `${folder}/src/${entry ?? main}.ts`;
    const names = known.get(path) ?? deprecatedIn(path, read);
    known.set(path, names);
    return names;
  };
  return files
    .filter(({ path }) => /^(packages|fuzz)\/.*\.tsx?$/.test(path))
    .flatMap(({ path, text }) =>
      [...text.matchAll(imports)].flatMap(({ 1: list = "", 2: name = "", 3: entry, index }) => {
        const deprecated = deprecatedOf(`packages/${name}`, entry);
        return (list.match(/\w+/g) ?? [])
          .filter((each) => deprecated.has(each))
          .map((each) => ({
            path,
            line: text.slice(0, index).split("\n").length,
            rule: "no-deprecated-imports",
            message: `${each} is deprecated there: import it from its own package, or an internal.ts`,
          }));
      }),
    );
}
