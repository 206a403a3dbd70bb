import { at, listOf, parseJson, textAt, textsOf } from "../json.ts";
import type { SourceText } from "./source.ts";

/** The parts of a package.json that the rules need. */
export interface Manifest {
  readonly name: string;
  readonly version: string | undefined;
  readonly type: string | undefined;
  readonly license: string | undefined;
  readonly dependencies: ReadonlyMap<string, string>;
  readonly devDependencies: ReadonlyMap<string, string>;
}

/** Parses a package.json. Throws `SyntaxError` if it is not JSON. */
export function readManifest(file: SourceText): Manifest {
  const json = parseJson(file.text);
  return {
    name: textAt(json, "name") ?? "",
    version: textAt(json, "version"),
    type: textAt(json, "type"),
    license: textAt(json, "license"),
    dependencies: textsOf(at(json, "dependencies")),
    devDependencies: textsOf(at(json, "devDependencies")),
  };
}

/** The folders to which a tsconfig.json refers, as written. */
export function readReferences(file: SourceText): readonly string[] {
  return listOf(at(parseJson(file.text), "references")).flatMap(
    (reference) => textAt(reference, "path") ?? [],
  );
}
