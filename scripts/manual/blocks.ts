import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type Example, examplesIn, isProgram } from "../examples.ts";
import { root } from "../tree.ts";

// `npm run check` compiles every `ts` block of the manual strictly, and a test runs each in a process of
// its own: all of them in the second tier, and a sample in `npm test`.
//
// A block is a whole program, without `declare`, that contacts no other host. It can import `quorate` and
// this repository's dev dependencies. It starts in an empty folder with `QUORATE_DISCOVER=local`, unless it
// calls `openStore`, `startReplica` or `startHost`, which would ignore that variable. It must reach its
// last line, end at SIGTERM, and print no warning. The ports in `127.0.0.1:PORT`, `localhost:PORT` and
// `.listen(PORT` are replaced by free ones.
//
// A comment `// => TEXT` says what the program prints. The test waits for these texts in order, and `…` in
// them stands for anything.
//
// These markers, each on a line of its own before the fence, change how a block is run:
//
// - `<!-- file: NAME -->` saves the block under that name, and does not run it by itself. Another block of
//   the page must import it, unless it also has `tested in`. If the name ends in `.mjs`, the fence may be
//   `js`.
// - `<!-- tested in: PATH -->` says that this test runs the block. It must read the block from the page, or
//   compare the block with the file that it runs. `savedBlock` gives it a named block as a file.
// - `<!-- with: servers -->` makes `QUORATE_ENDPOINTS` and `http://127.0.0.1:8001` lead to a running
//   `quorate serve`. `QUORATE_DISCOVER` is then not set.
// - `<!-- until: stopped -->` is for a program that loops for ever. It is stopped once it has printed its
//   texts.

/** Pages of which one test runs every program, and fails if the page gains another. They need no markers. */
const testedAsWhole: Readonly<Record<string, string>> = {
  "README.md": "packages/app/test/readme.test.ts",
};

/** The values that each marker may have. */
const markerValues: Readonly<Record<string, RegExp>> = {
  file: /^(?!.*\.\.\/)[\w.][\w./[\]-]*$/,
  "tested in": /^\S+$/,
  with: /^servers$/,
  until: /^stopped$/,
};

/** The paths of the pages for users, in the checkout in `folder`. */
export function manualPages(folder: string = root): readonly string[] {
  const below = readdirSync(join(folder, "docs"), { recursive: true, encoding: "utf8" })
    .map((path) => path.replaceAll("\\", "/"))
    .filter(
      (path) =>
        path.endsWith(".md") &&
        !/^(internals\/|dist\/|pictures\/|(ARCHITECTURE|repository)\.md)/.test(path),
    );
  return ["README.md", ...below.toSorted().map((path) => `docs/${path}`)];
}

/** All fenced blocks of the page at `path`, which starts at the root of the repository. */
export function blocksOf(path: string): readonly Example[] {
  return examplesIn({ path, text: readFileSync(join(root, path), "utf8") });
}

/** Whether the manual's own test runs this block, as a program by itself. */
export function isRunnable(block: Example): boolean {
  return isProgram(block) && block.markers?.["file"] === undefined && testOf(block) === undefined;
}

/** The texts that the comments `// => TEXT` in `code` promise, in order. */
export function promisedOutput(code: string): readonly string[] {
  return [...code.matchAll(/\/\/ => (.*\S)/g)].map(([, text = ""]) => text);
}

/** Why blocks of one page would be run by no test. `read` gives the text of a file, if it exists. */
export function untested(
  page: readonly Example[],
  read: (path: string) => string | undefined = readIfThere,
): readonly string[] {
  return page.flatMap((block) =>
    [...wrongMarkers(block), reasonNotRun(block, page, read)]
      .filter((reason) => reason !== undefined)
      .map((reason) => `${block.path}:${block.line}: ${reason}`),
  );
}

function wrongMarkers({ markers = {} }: Example): readonly string[] {
  return Object.entries(markers)
    .filter(([name, value]) => markerValues[name]?.test(value) !== true)
    .map(([name, value]) => `<!-- ${name}: ${value} --> is no marker that manual/blocks.ts lists`);
}

function reasonNotRun(
  block: Example,
  page: readonly Example[],
  read: (path: string) => string | undefined,
): string | undefined {
  const test = testOf(block);
  if (test !== undefined) {
    const text = read(test);
    const name = block.path.replace(/^docs\//, "");
    if (text === undefined) return `${test} does not exist`;
    return text.includes(name) ? undefined : `${test} does not read ${name}`;
  }
  if (!isProgram(block)) return undefined;
  if (/^declare /m.test(block.code)) return "a program with `declare` cannot run";
  if (block.markers?.["until"] !== undefined && promisedOutput(block.code).length === 0) {
    return "a program that runs until it is stopped needs a comment `// => TEXT`";
  }
  const file = block.markers?.["file"];
  if (file === undefined) return undefined;
  const stem = file.replace(/\.\w+$/, "");
  const isImported = page.some((other) => isProgram(other) && other.code.includes(`./${stem}.`));
  return isImported ? undefined : `no block imports ${file}: add <!-- tested in: PATH -->`;
}

function testOf({ path, markers }: Example): string | undefined {
  return markers?.["tested in"] ?? testedAsWhole[path];
}

function readIfThere(path: string): string | undefined {
  return existsSync(join(root, path)) ? readFileSync(join(root, path), "utf8") : undefined;
}
