import { isWithin } from "../suite/projects.ts";
import { type References, referencesOf, type Texts } from "./references.ts";

// Each result has a fingerprint of its stage's inputs, and a pass is kept only while that fingerprint
// matches. It covers the stage's command, the major version of Node.js, variables such as `SEED`, and the
// contents of files, committed or not. If an input is written while the tier runs, the pass is not kept.
//
// - A test file repeats the stage that runs it, and `mutants` if a mutant names it.
// - A page repeats the stages whose code names that page.
// - Other TypeScript repeats the stages that import it or name its path, directly or not. A package's
//   source also repeats every stage that uses the bundle.
// - Data, or a program that nothing imports, repeats the stages that load any code from the same package,
//   folder of tests or folder of scripts.
// - Any other file, such as the lock file, repeats every stage.
//
// Every change also repeats the stages that search the whole repository: `site`, `long-scripts`, and in the
// first tier `lint`, `checks`, `package` and `test`. A new commit repeats the stage `git`.
//
// If a test lists a folder outside its own, write the path as `../other/folder/`, or add the folder to what
// its stage `reads` in the plan.

/** What the bundle is made from, and the examples that are built with it. */
export const product: readonly string[] = ["packages", "bin", "examples", "scripts/bundle.ts"];

const testFile = /\.test\.ts$/;
const moduleFile = /\.tsx?$/;
const inTestFolder = /^packages\/[^/]+\/test\//;
const page = /^docs\/|\.md$/;
/** Only the first tier's checks, GitHub and Vitest read these. */
const settings = /^(\.ci\/|\.github\/|\.ox\w+\.json$|knip\.json$|vitest\.config\.ts$)/;
/** A part of the repository whose code may read any of the part's other files. */
const part =
  /^(packages\/[^/]+\/test|(packages|examples|scripts)\/[^/]+|bench|conformance|fuzz|bin)(?=\/|$)/;

const knownFaults = "scripts/suite/known-faults.ts";

/** Knows which files of the repository can affect a stage. */
export class Inputs {
  readonly #texts: Texts;
  readonly #references = new Map<string, References>();
  /** The files to which some file refers. */
  readonly #referred = new Set<string>();

  constructor(texts: Texts) {
    this.#texts = texts;
    for (const path of texts.keys()) {
      const references = referencesOf(path, texts);
      this.#references.set(path, references);
      for (const file of references.files) this.#referred.add(file);
    }
  }

  /** The files that can affect a stage which `reads` these files and folders. Without `reads`, all can. */
  of(reads?: readonly string[]): readonly string[] {
    const paths = [...this.#texts.keys()];
    if (reads === undefined) return paths;
    const named = reads.filter((path) => !this.#texts.has(path));
    // If a file has been moved, nothing is known of what it leads to.
    if (named.some((folder) => !paths.some((path) => isWithin(path, folder)))) return paths;

    const loaded = this.#loadedFrom(reads, named);
    const references = [...loaded]
      .filter((path) => !isProductSource(path))
      .flatMap((path) => this.#references.get(path) ?? []);
    if (!named.includes("packages") && references.some(({ importsBundle }) => importsBundle)) {
      return this.of([...reads, ...product]);
    }
    const folders = [
      ...named,
      // The folders above the parts are only the beginnings of longer paths.
      ...references.flatMap((each) => each.folders).filter((path) => part.test(path)),
    ];
    const parts = new Set([...loaded].map(partOf));
    const pageNames = references.flatMap((each) => each.pageNames);

    return paths.filter((path) => {
      if (loaded.has(path)) return true;
      if (testFile.test(path) || settings.test(path)) return false;
      const isRead = folders.some((folder) => isWithin(path, folder));
      if (page.test(path)) {
        return (isRead && path.startsWith("docs/")) || pageNames.some((name) => mayBe(name, path));
      }
      if (moduleFile.test(path) && this.#referred.has(path)) {
        return isRead && !inTestFolder.test(path);
      }
      // Whatever is in no part, such as the lock file or a new folder, affects every stage.
      return isRead || partOf(path) === undefined || parts.has(partOf(path));
    });
  }

  /** The files among `reads`, and all to which they lead. */
  #loadedFrom(reads: readonly string[], folders: readonly string[]): ReadonlySet<string> {
    const loaded = new Set(reads.filter((path) => this.#texts.has(path)));
    for (const path of loaded) {
      // Lists all over the repository name test files. Only a stage's own lists, of mutants, also run them.
      const runsTests = folders.some((folder) => isWithin(path, folder)) && !testFile.test(path);
      for (const file of this.#references.get(path)?.files ?? []) {
        if (testFile.test(file) && !runsTests) continue;
        if (page.test(file) && isProductSource(path)) continue;
        if (file === knownFaults && path.startsWith("scripts/suite/")) continue;
        loaded.add(file);
      }
    }
    // Vitest consults the known faults for every test file, but they affect only the files that they list.
    const listed = this.#references.get(knownFaults)?.files ?? [];
    if (listed.some((file) => testFile.test(file) && loaded.has(file))) loaded.add(knownFaults);
    return loaded;
  }
}

/** The product names pages and the bundle in its messages, and reads neither. */
function isProductSource(path: string): boolean {
  return /^packages\/[^/]+\/src\//.test(path) && !testFile.test(path);
}

/** Code may have only the end of a path, or the path of a copy that is installed. */
function mayBe(name: string, path: string): boolean {
  return `/${path}`.endsWith(`/${name}`) || name.endsWith(`quorate/${path}`);
}

function partOf(path: string): string | undefined {
  return part.exec(path)?.[0];
}
