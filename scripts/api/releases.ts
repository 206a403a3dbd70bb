import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { brotliCompressSync, brotliDecompressSync } from "node:zlib";
import { root } from "../tree.ts";

const folder = join(root, "scripts/api/releases");
const ending = ".txt.br";

/** The report of each release, by its version. */
export function readReleases(): ReadonlyMap<string, string> {
  return new Map(
    readdirSync(folder)
      .filter((name) => name.endsWith(ending))
      .map((name) => [
        name.slice(0, -ending.length),
        brotliDecompressSync(readFileSync(join(folder, name))).toString(),
      ]),
  );
}

/** Keeps `report` as that of a release, and returns its path. It is compressed: nobody is to edit it. */
export function keepRelease(version: string, report: string): string {
  const path = join(folder, version + ending);
  writeFileSync(path, brotliCompressSync(report));
  return path;
}

/** A name that an entry exports. */
export interface Export {
  /** What users import from: `quorate/core`. */
  readonly specifier: string;
  readonly name: string;
  /** The name of its declaration in the report. */
  readonly local: string;
  /** Whether it exists when the program runs. */
  readonly isValue: boolean;
  readonly isDeprecated: boolean;
}

/** All that the entries in `report` export. */
export function exportsIn(report: string): readonly Export[] {
  const blocks = report.matchAll(/^\/\/ (quorate.*)\n(declare )?\w+ (\w+)/gm);
  return [...blocks].flatMap(([, places = "", declare, local = ""]) =>
    places.split(", ").map((place) => {
      const [, specifier = "", name = local] = /^(\S+)(?: as (\w+))?/.exec(place) ?? [];
      const isValue = declare !== undefined && !place.includes("(type)");
      return { specifier, name, local, isValue, isDeprecated: place.includes("(deprecated)") };
    }),
  );
}
