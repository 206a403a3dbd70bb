import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { releaseOf, unpackRelease } from "@quorate/scripts/released";
import type { Build } from "../redis/systems.ts";

/** The builds that take turns. Each figure is that of `own`, and the `others` are its peers. */
export interface Builds {
  readonly own: Build;
  readonly others: readonly Build[];
}

/**
 * This checkout, beside a `baseline`, the last release, the build `against`, and itself. A baseline never
 * moves: beside the last release alone, each release could lose what noise hides. `unpack` returns
 * the URL of a release's library.
 */
export function buildsOf(
  baseline: string,
  unpack: (version: string) => string,
  against: Build | undefined,
): Builds {
  const versions = new Set([baseline, releaseOf("last").version]);
  return {
    own: { name: "this checkout" },
    others: [
      ...Array.from(versions, (version) => ({ name: version, library: unpack(version) })),
      ...(against === undefined ? [] : [against]),
      { name: "itself (noise)" },
    ],
  };
}

/**
 * Unpacks a release below `dir` so that its stores can start their thread, and returns the URL of its library.
 * A packed program lacks the thread's program, and looks for it where the source of the release would.
 */
export function unpackWithThread(version: string, dir: string): string {
  const module = gunzipSync(
    readFileSync(new URL(`../../releases/${version}.js.gz`, import.meta.url)),
  );
  const [dist, source] = [
    join(dir, version, "dist"),
    join(dir, version, "packages/app/src/thread"),
  ];
  for (const folder of [dist, source]) mkdirSync(folder, { recursive: true });
  const commonJs = module.toString().replace("export const storeProgram", "exports.storeProgram");
  writeFileSync(join(dist, "store-program.cjs"), commonJs);
  return unpackRelease(releaseOf(version), source);
}
