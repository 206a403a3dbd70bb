// The programs in the user docs of the last release must work with today's build, but for the breaks that
// breaks.ts lists. docs.ts keeps those docs in an archive, so this needs neither git nor a network.
//
// `npm run check` compiles every program. programs.test.ts runs them as manual/blocks.ts describes, with the
// help of manual/drivers.ts where a program needs a caller. It leaves out a program that today's docs have
// unchanged, since today's tests run that one. With `THOROUGH=1`, it runs those too.
//
// Only compiled are the files of examples that import nothing of Quorate and only start processes, such as
// `start.ts`. Of JavaScript, the compiler checks only the syntax, so only a run finds a missing export there.
// Other languages, such as shell commands, SQL and the files for deployment, are not checked at all.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { compileFolders, folderOf } from "../examples.ts";
import { root } from "../tree.ts";
import { type Break, breaks } from "./breaks.ts";
import { type Docs, docsIn, releasedDocs } from "./docs.ts";
import { blocksIn, isAbout, partsOf, type Program, programsOf } from "./programs.ts";

/** The options in which the `tsconfig.json` of an example differs from ours, as its framework needs. */
const ownOptions: readonly (readonly [folder: string, options: Record<string, boolean>])[] = [
  ["examples/next/", { noPropertyAccessFromIndexSignature: false }],
  ["examples/services/", { experimentalDecorators: true }],
];

/** Checks the list of breaks, and that the programs of the last release compile. */
export async function checkPromise(): Promise<readonly string[]> {
  const docs = releasedDocs();
  const changelog = readFileSync(join(root, "CHANGELOG.md"), "utf8");
  const problems = [
    ...wrongEntries(breaks, docs, changelog, docsIn(root).version),
    ...(await compileErrors(programsOf(docs, breaks))),
  ];
  const advice = `The lines are those of ${docs.version}. Keep its programs working, or see scripts/promise/breaks.ts.`;
  return problems.length === 0 ? [] : [...problems, advice];
}

/** Why `programs` would not compile in a project that has installed today's package. */
export async function compileErrors(programs: readonly Program[]): Promise<readonly string[]> {
  // These names resolve in this repository, but only to its workspaces.
  const unpublished = [...new Set(programs.flatMap(partsOf))]
    .filter(({ code }) => /["']@quorate\//.test(code))
    .map(({ path, line }) => `${path}:${line}: no package @quorate/… is published`);
  const byOptions = Map.groupBy(
    programs,
    ({ main }) => ownOptions.find(([folder]) => main.path.startsWith(folder))?.[1],
  );
  const errors = [...unpublished];
  for (const [options, alike] of byOptions) {
    const folders = alike.map(({ main, files }) => folderOf(main, files));
    errors.push(...(await compileFolders(folders, options)));
  }
  return errors;
}

/** What is wrong with `entries`, as breaks of `docs`, in a tree that has this changelog and this version. */
export function wrongEntries(
  entries: readonly Break[],
  docs: Docs,
  changelog: string,
  version: string,
): readonly string[] {
  const sections = changelog.split(/^## /m).slice(1);
  // While `npm run release` tests, the section "Unreleased" already has the heading of the tree's version.
  const last = sections.findIndex((text) => !["Unreleased", version].includes(titleOf(text)));
  if (titleOf(sections[last] ?? "") !== docs.version) {
    return [
      `the kept docs are those of ${docs.version}, which is not the changelog's last release`,
    ];
  }
  const unreleased = spaced(sections.slice(0, last).join(""));
  const blocks = blocksIn(docs);
  const faultOf = (entry: Break): string | undefined => {
    const block = blocks.find((each) => isAbout(entry, each));
    if (block === undefined) return "no program has this line";
    if (entry.edit !== undefined && !block.code.includes(entry.edit[0])) {
      return `the program does not contain: ${entry.edit[0]}`;
    }
    const words = spaced(entry.changelog);
    return words !== "" && unreleased.includes(words)
      ? undefined
      : `the changelog's section "Unreleased" does not say: ${words}`;
  };
  return entries.flatMap((entry) => {
    const fault = faultOf(entry);
    return fault === undefined ? [] : [`the entry for ${entry.program} is wrong, since ${fault}`];
  });
}

function titleOf(section: string): string {
  return /^\S*/.exec(section)?.[0] ?? "";
}

function spaced(text: string): string {
  return text.replaceAll(/\s+/g, " ").trim();
}
