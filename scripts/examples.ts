import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { runTool } from "./child.ts";
import { commentsOf, isShipped, lineAt, parse, type SourceText } from "./tidy/source.ts";
import { root, scratchFolder } from "./tree.ts";

/** A fenced code block in a page or in a doc comment. */
export interface Example {
  readonly path: string;
  /** The line where its code starts, counted from 1. */
  readonly line: number;
  /** The text after the opening fence. */
  readonly language: string;
  readonly code: string;
  /** The comments `<!-- name: value -->` before the fence, by name. manual/blocks.ts explains them. */
  readonly markers?: Readonly<Record<string, string>>;
}

/** Checks that every example in the repository compiles as it is, as a separate module. */
export async function checkExamples(files: readonly SourceText[]): Promise<readonly string[]> {
  const examples = files.flatMap(examplesIn);
  const code = examples.filter(isProgram);
  const folders = code.map((each) => folderOf(each, filesBeside(each, code)));
  return [...examples.flatMap(misnamed), ...(await compileFolders(folders))];
}

/** Whether the block is TypeScript, or JavaScript that its page saves as a module. */
export function isProgram({ language, markers }: Example): boolean {
  return language === "ts" || (language === "js" && markers?.["file"]?.endsWith(".mjs") === true);
}

/**
 * The blocks that its page saves as files, by name, as `example` sees them. Of several blocks with one name,
 * that is the last one up to `example`, or else the first one after it.
 */
export function filesBeside(example: Example, all: readonly Example[]): Map<string, Example> {
  const files = new Map<string, Example>();
  for (const other of all) {
    const name = other.markers?.["file"];
    if (name === undefined || other.path !== example.path) continue;
    if (other.line <= example.line || !files.has(name)) files.set(name, other);
  }
  return files;
}

/** The fenced code blocks in a page, or in the doc comments of a shipped source file. */
export function examplesIn(file: SourceText): readonly Example[] {
  if (file.path.endsWith(".md")) return fencedIn(file.path, file.text, 1);
  if (!isShipped(file) || !file.text.includes("```")) return [];
  const tree = parse(file);
  return commentsOf(tree)
    .filter(({ text }) => text.startsWith("/**"))
    .flatMap(({ text, position }) =>
      fencedIn(file.path, text.replace(/^[ \t]*\*\/? ?/gm, ""), lineAt(tree, position)),
    );
}

function fencedIn(path: string, text: string, firstLine: number): readonly Example[] {
  const examples: Example[] = [];
  let open: { fence: string; language: string; line: number; code: string[] } | undefined;
  let markers: Record<string, string> | undefined;
  text.split("\n").forEach((line, index) => {
    const [, fence, language] = /^\s*(`{3,})(.*)$/.exec(line) ?? [];
    if (open === undefined) {
      const [, name, value = ""] = /^\s*<!-- ([a-z ]+): (.+?) -->\s*$/.exec(line) ?? [];
      if (name !== undefined) markers = { ...markers, [name]: value };
      else if (fence === undefined && line.trim() !== "") markers = undefined;
      if (fence === undefined) return;
      open = { fence, language: language?.trim() ?? "", line: firstLine + index + 1, code: [] };
    } else if (fence === open.fence && language?.trim() === "") {
      const found = { path, language: open.language, line: open.line, code: open.code.join("\n") };
      examples.push(markers === undefined ? found : { markers, ...found });
      open = undefined;
      markers = undefined;
    } else {
      open.code.push(line);
    }
  });
  return examples;
}

/** Code that escapes the compiler because of its label. */
function misnamed(example: Example): readonly string[] {
  const { path, line, language } = example;
  if (isProgram(example) || !/^(ts|typescript|js|javascript|mjs|tsx)\b/.test(language)) return [];
  return [`${path}:${line}: write \`\`\`ts, alone, so that the example is compiled: ${language}`];
}

const config = {
  extends: join(root, "tsconfig.base.json"),
  compilerOptions: {
    types: ["node"],
    moduleDetection: "force",
    // The only check of the declarations that users get.
    skipLibCheck: false,
    // Of JavaScript only the syntax is checked, since it cannot name the types of its parameters.
    allowJs: true,
    allowImportingTsExtensions: true,
    noEmit: true,
    composite: false,
    declaration: false,
    declarationMap: false,
    isolatedDeclarations: false,
    noUnusedLocals: false,
    noUnusedParameters: false,
  },
  include: ["*/**/*"],
};

/** The files of one program, by the names under which they are compiled. */
export type Folder = ReadonlyMap<string, Example>;

/**
 * Compiles programs, each in a folder of its own, with `options` over the compiler's usual ones. Resolves with
 * the errors, at the lines of their pages.
 */
export async function compileFolders(
  folders: readonly Folder[],
  options: Readonly<Record<string, boolean>> = {},
): Promise<readonly string[]> {
  if (folders.length === 0) return [];
  const folder = mkdtempSync(join(scratchFolder(), "examples-"));
  try {
    const compilerOptions = { ...config.compilerOptions, ...options };
    writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ ...config, compilerOptions }));
    const saved = new Map(
      folders.flatMap((files, number) =>
        [...files].map(([name, file]) => [`${number}/${name}`, file] as const),
      ),
    );
    for (const [name, { line, code }] of saved) {
      mkdirSync(dirname(join(folder, name)), { recursive: true });
      // Padded, so that the line numbers of an example are those of its page.
      writeFileSync(join(folder, name), "\n".repeat(line - 1) + code + "\n");
    }
    const { ok, how, output } = await runTool("tsc", ["--project", folder, "--pretty", "false"]);
    const found = complaints(output, `${relative(root, folder)}/`, saved);
    return ok || found.length > 0 || output.includes("error TS")
      ? found
      : [`tsc ${how}: ${output}`];
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** The folder of `example`. If the example has a name, it must be among the files `beside` it. */
export function folderOf(example: Example, beside: ReadonlyMap<string, Example>): Folder {
  const files = new Map(beside);
  if (example.markers?.["file"] === undefined) files.set("example-of-the-page.ts", example);
  return new Map(
    [...files].map(([name, file]) => [
      file.language === "ts" ? name.replace(/\.(m?)js$/, ".$1ts") : name,
      file,
    ]),
  );
}

/**
 * The compiler's errors in examples, with the positions in their pages. Errors in other files are ignored.
 */
function complaints(
  output: string,
  folder: string,
  saved: ReadonlyMap<string, Example>,
): readonly string[] {
  const found = output.split("\n").flatMap((text) => {
    if (!text.startsWith(folder)) return [];
    const [, name = "", line, message] =
      /^(.+?)\((\d+),\d+\): (.*)$/.exec(text.slice(folder.length)) ?? [];
    const page = saved.get(name)?.path;
    return page === undefined ? [text] : [`${page}:${line ?? 1}: ${message ?? ""}`];
  });
  return [...new Set(found)];
}
