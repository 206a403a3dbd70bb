import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseJson, textsOf } from "../json.ts";

// While the recorded fingerprint of a skippable stage matches, every clone skips that stage, says so,
// and counts none of its tests. `--only` and `--no-skip` run it all the same. A fingerprint does not cover
// the system's tools, such as Spin and gcc, so the nightly workflow and `npm run release` skip nothing.

/** The file in which the repository keeps its record of passes. Only a run writes it. */
export const passesPath = "scripts/tiers/passes.json";

/** The fingerprints with which the skippable stages have last passed. */
export class Passes {
  readonly #path: string;

  /** `folder` is the root of the repository. */
  constructor(folder: string) {
    this.#path = join(folder, passesPath);
  }

  /** Whether the stage called `name` has last passed with `fingerprint`. */
  has(name: string, fingerprint: string | undefined): boolean {
    return fingerprint !== undefined && this.#read().get(name) === fingerprint;
  }

  /** Records the pass of a stage, or forgets its last one. */
  set(name: string, fingerprint: string | undefined): void {
    const others = [...this.#read()].filter(([other]) => other !== name);
    const all = fingerprint === undefined ? others : [...others, [name, fingerprint] as const];
    const sorted = Object.fromEntries(all.toSorted(([a], [b]) => (a < b ? -1 : 1)));
    writeFileSync(this.#path, `${JSON.stringify(sorted, undefined, 2)}\n`);
  }

  #read(): ReadonlyMap<string, string> {
    return textsOf(existsSync(this.#path) ? parseJson(readFileSync(this.#path, "utf8")) : {});
  }
}
