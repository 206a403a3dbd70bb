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

/** The programs of `docs`, after the upgrade steps of `breaks`, and without those that no step saves. */
export function programsOf(docs: Docs, breaks: readonly Break[] = []): readonly Program[] {
  const isGivenUp = new Map(
    blocksIn(docs).map((block) => {
      const its = breaks.filter((entry) => isAbout(entry, block));
      const code = its.reduce(
        (text, { edit }) => (edit === undefined ? text : text.replaceAll(edit[0], () => edit[1])),
        block.code,
      );
      return [withFullImports({ ...block, code }), its.some(({ edit }) => edit === undefined)];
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

/** The blocks of code in the pages of `docs`, and each file of an example as a block named by its path there. */
export function blocksIn({ files }: Docs): readonly Example[] {
  return files.flatMap(({ path, text }) =>
    path.endsWith(".md")
      ? examplesIn({ path, text }).filter(isProgram)
      : [{ path, line: 1, language: "ts", code: text, markers: { file: nameOf(path) } }],
  );
}

/** Whether the entry names a line of `block`. */
export function isAbout({ program }: Break, { path, line, code }: Example): boolean {
  const [named, number] = program.split(":");
  const offset = Number(number) - line;
  return named === path && offset >= 0 && offset < code.split("\n").length;
}

/** The path of a file within its example. */
function nameOf(path: string): string {
  return path.split("/").slice(2).join("/");
}

/** How the file `from` imports the file `to`. */
function specifier(from: string, to: string): string {
  return posix.relative(posix.dirname(from), to).replace(/^(?!\.\.\/)/, "./");
}

/** Spells out the imports in a file of an example that only a bundler finds: `@/lib/a` and `./a`. */
function withFullImports(block: Example): Example {
  if (block.path.endsWith(".md")) return block;
  const code = block.code.replaceAll(
    /(?<=from "|import\(?\s?")(@|\.\.?)\/([\w/-]+)(?=")/g,
    (whole, start: string, rest: string) =>
      `${start === "@" ? specifier(nameOf(block.path), rest) : whole}.ts`,
  );
  return { ...block, code };
}

function filesOf(main: Example, blocks: readonly Example[]): ReadonlyMap<string, Example> {
  const example = main.path.slice(0, -nameOf(main.path).length);
  const beside = main.path.endsWith(".md")
    ? filesBeside(main, blocks)
    : new Map(
        blocks
          .filter(({ path }) => path.startsWith(example))
          .map((each) => [nameOf(each.path), each]),
      );
  const used = new Set([main]);
  for (const { path, code } of used) {
    const from = path.endsWith(".md") ? "" : nameOf(path);
    for (const [name, file] of beside) {
      if (code.includes(`"${specifier(from, name.replace(/\.\w+$/, ""))}.`)) used.add(file);
    }
  }
  return new Map([...beside].filter(([, file]) => used.has(file)));
}
