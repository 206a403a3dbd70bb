import { readManifest } from "../tidy/manifest.ts";
import type { SourceText } from "../tidy/source.ts";

/** What a release changes. */
export interface ReleasePlan {
  /** The version that is released: the one that the tree has. */
  readonly version: string;
  /** The changelog, which now has a heading for it. */
  readonly changelog: SourceText;
  /** The version of the tree afterwards. */
  readonly next: string;
  /** The files that name the version, with the next one in its place, and the emptied list of breaks. */
  readonly afterwards: readonly SourceText[];
}

/**
 * The release of `tree` on `day`. By default, `next` is the next minor version. Throws `RangeError` if it is
 * no later version, or if the changelog has nothing to say about the release.
 */
export function planRelease(tree: readonly SourceText[], day: string, next?: string): ReleasePlan {
  const textOf = (name: string): string => tree.find(({ path }) => path === name)?.text ?? "";
  const { version = "" } = readManifest({ path: "package.json", text: textOf("package.json") });
  next ??= version.replace(/(\d+)\.\d+$/, (_, minor) => `${Number(minor) + 1}.0`);
  if (!/^(0|[1-9]\d*)(\.(0|[1-9]\d*)){2}$/.test(next)) {
    throw new RangeError(`"${next}" is not a version: write three numbers, as in ${version}`);
  }
  if (next.localeCompare(version, "en", { numeric: true }) <= 0) {
    throw new RangeError(`${next} is not later than the present version, ${version}`);
  }
  const text = withHeading(textOf("CHANGELOG.md"), `## ${version} (${day})`);
  const afterwards = tree.flatMap((file) => [...withVersion(file, next), ...withoutBreaks(file)]);
  return { version, changelog: { path: "CHANGELOG.md", text }, next, afterwards };
}

function withVersion({ path, text }: SourceText, version: string): readonly SourceText[] {
  const isManifest = /(^|\/)package\.json$/.test(path);
  if (!isManifest && path !== "packages/runtime/src/inner/version.ts") return [];
  const place = /(?<=(?:"(?:version|quorate|@quorate\/[\w-]+)":|version =) ")[\d.]+(?=")/g;
  return [{ path, text: text.replace(place, version) }];
}

function withoutBreaks({ path, text }: SourceText): readonly SourceText[] {
  if (path !== "scripts/promise/breaks.ts") return [];
  return [{ path, text: text.replace(/(?<=^export const breaks\b.*? = )\[[^]*/m, "[];\n") }];
}

function withHeading(changelog: string, heading: string): string {
  const unreleased = /^## Unreleased\n+(?=\S)(?!## )/m;
  if (!unreleased.test(changelog)) {
    throw new RangeError(
      'CHANGELOG.md has nothing under "## Unreleased": say what changed for users',
    );
  }
  return changelog.replace(unreleased, `## Unreleased\n\n${heading}\n\n`);
}
