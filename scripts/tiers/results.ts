import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { at, listOf, parseJson, textAt } from "../json.ts";
import type { Tally } from "../stage.ts";

// A run keeps each stage's log, result, wall time and processor time. The second tier also writes
// STAGE.tsv, whose columns are the processor time and the wall time in milliseconds, a test file, and one
// of its tests or `(file)`.

/** The last run of a stage. It has passed if it has no failures. */
export interface Result extends Tally {
  readonly name: string;
  readonly commit: string;
  /** That of the stage's inputs; undefined if they are unknown, or have changed during the run. */
  readonly fingerprint: string | undefined;
  readonly seconds: number;
  /** The processor time of the stage's processes; undefined if the stage has not ended by itself. */
  readonly processorSeconds: number | undefined;
}

/** The folder in which a tier keeps the log and the last result of each stage. */
export class Results {
  readonly #folder: string;
  readonly #path: string;

  constructor(folder: string) {
    this.#folder = folder;
    this.#path = join(folder, "results.json");
    mkdirSync(folder, { recursive: true });
  }

  /** The path of a stage's log. */
  logOf(name: string): string {
    return join(this.#folder, `${name}.log`);
  }

  /** The path of the file with the times of a stage's tests. */
  timesOf(name: string): string {
    return join(this.#folder, `${name}.tsv`);
  }

  /** The result of a stage, unless it has not run to its end. */
  get(name: string): Result | undefined {
    return this.#read().find((result) => result.name === name);
  }

  /** Replaces the result of a stage, or forgets it. An interruption leaves the file whole. */
  set(name: string, result?: Omit<Result, "name">): void {
    const all = this.#read().filter((each) => each.name !== name);
    if (result !== undefined) all.push({ name, ...result });
    writeFileSync(`${this.#path}.new`, JSON.stringify(all, undefined, 2));
    renameSync(`${this.#path}.new`, this.#path);
  }

  #read(): Result[] {
    if (!existsSync(this.#path)) return [];
    return listOf(parseJson(readFileSync(this.#path, "utf8"))).map((each) => {
      const processorSeconds = at(each, "processorSeconds");
      return {
        name: textAt(each, "name") ?? "",
        commit: textAt(each, "commit") ?? "",
        fingerprint: textAt(each, "fingerprint"),
        seconds: Number(at(each, "seconds")),
        processorSeconds: typeof processorSeconds === "number" ? processorSeconds : undefined,
        passed: Number(at(each, "passed")),
        failures: listOf(at(each, "failures")).map(String),
      };
    });
  }
}
