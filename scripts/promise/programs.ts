import { readFileSync } from "node:fs";
import { posix } from "node:path";
import { type Example, examplesIn, filesBeside, isProgram } from "../examples.ts";
import type { Break } from "./breaks.ts";
import type { Docs } from "./docs.ts";

/** A block of a page, or a file of an example. */
export interface Program {
  /** Its path and its first line. */
  readonly name: string;
  readonly main: Example;
  /** The files that it imports, directly or not, by name. If `main` has a name, it is among them. */
  readonly files: ReadonlyMap<string, Example>;
}

/** Takes the place of a package that the repository does not install. */
const standIn: Example = {
  path: "scripts/promise/libsql.ts",
  line: 1,
  language: "ts",
  code: readFileSync(new URL("./libsql.ts", import.meta.url), "utf8"),
  markers: { file: "libsql.ts" },
};

/** The programs of `docs`, after the upgrade steps of `breaks`, and without those that no step saves. */
export function programsOf(docs: Docs, breaks: readonly Break[] = []): readonly Program[] {
  const isGivenUp = new Map(
    blocksIn(docs).map((block) => {
      const its = breaks.filter((entry) => isAbout(entry, block));
      const code = its.reduce(
        (text, { edit }) => (edit === undefined ? text : text.replaceAll(edit[0], () => edit[1])),
        block.code.replaceAll(/(?<=from )"libsql(\/promise)?"/g, '"./libsql.ts"'),
      );
      return [{ ...block, code }, its.some(({ edit }) => edit === undefined)];
    }),
  );
  const blocks = [...isGivenUp.keys()];
  return blocks
    .map((main) => ({ name: `${main.path}:${main.line}`, main, files: filesOf(main, blocks) }))
    .filter((program) => !partsOf(program).some((part) => isGivenUp.get(part)));
}

/** All blocks that make up a program. */
export function partsOf({ main, files }: Program): readonly Example[] {
  return [...new Set([main, ...files.values()])];
}

/** The blocks of code in the pages of `docs`, and each file of an example as a block of that name. */
export function blocksIn({ files }: Docs): readonly Example[] {
  return files.flatMap(({ path, text }) =>
    path.endsWith(".md")
      ? examplesIn({ path, text }).filter(isProgram)
      : [{ path, line: 1, language: "ts", code: text, markers: { file: posix.basename(path) } }],
  );
}

/** Whether the entry names a line of `block`. */
export function isAbout({ program }: Break, { path, line, code }: Example): boolean {
  const [named, number] = program.split(":");
  const offset = Number(number) - line;
  return named === path && offset >= 0 && offset < code.split("\n").length;
}

function filesOf(main: Example, blocks: readonly Example[]): ReadonlyMap<string, Example> {
  const beside = main.path.endsWith(".md")
    ? filesBeside(main, blocks)
    : new Map(blocks.map((each) => [posix.relative(posix.dirname(main.path), each.path), each]));
  beside.set("libsql.ts", standIn);
  const used = new Set([main]);
  for (const { code } of used) {
    for (const [name, file] of beside) {
      if (code.includes(`"./${name.replace(/\.\w+$/, "")}.`)) used.add(file);
    }
  }
  return new Map([...beside].filter(([, file]) => used.has(file)));
}
