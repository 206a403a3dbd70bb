import type { Finding, SourceText } from "./source.ts";

/** The package's name as an argument, with or without a version, but not as a part of a path. */
const name = String.raw`(?:npm:|--package=)?(?:quorate|@quorate/[\w-]+)(?:@[\w.^~-]+)?(?![\w/@-]|\.\w)`;

/** Commands that download the package that they run, unless it is installed or they have `--no-install`. */
const runs = String.raw`\b(?:npx|pnpx|bunx|(?:npm|bun) (?:exec|x)|(?:pnpm|yarn) dlx)(?: +(?!--no-install)-[\w=-]+)*`;
const installs = String.raw`\b(?:npm|pnpm|yarn(?: global)?|bun|deno) (?:i|install|add)(?: +[\w@/.=^~-]+)*?`;

const fetches = [
  // In prose and in comments, a command may continue on the next line.
  new RegExp(String.raw`${runs}\s+(?:(?://|#|\*) +)?${name}`, "g"),
  new RegExp(`${installs} +${name}`, "g"),
  new RegExp(`(?=npm:)${name}`, "g"),
];

/** An example is copied out of the workspace, where a version means one from the registry. */
const dependency = /"(?:quorate|@quorate\/[\w-]+)": *"(?!file:)/g;

/**
 * Quorate is not in npm's registry, so a package of its name there is a stranger's. No command, and no
 * example's manifest, may fetch that package.
 */
export function neverFetched({ path, text }: SourceText): readonly Finding[] {
  const isExample = /^examples\/.*package\.json$/.test(path);
  return (isExample ? [...fetches, dependency] : fetches).flatMap((pattern) =>
    Array.from(text.matchAll(pattern), ({ index }) => ({
      path,
      line: text.slice(0, index).split("\n").length,
      rule: "never-fetched",
      message: "this can fetch a stranger's package: use npx --no-install, or install a tarball",
    })),
  );
}
