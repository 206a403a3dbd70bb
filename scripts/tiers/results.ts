import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { at, listOf, parseJson, textAt } from "../json.ts";
import { summary, type Tally } from "../stage.ts";

/** The last run of a stage. It has passed if it has no failures. */
export interface Result extends Tally {
  readonly name: string;
  readonly commit: string;
  readonly seconds: number;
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

  /** A row of the table of stages. */
  lineOf(name: string): string {
    const result = this.get(name);
    if (result === undefined) return `     ${name.padEnd(20)} has not run`;
    const verdict = result.failures.length === 0 ? "ok  " : "FAIL";
    const seconds = String(result.seconds).padStart(5);
    return `${verdict} ${name.padEnd(20)} ${seconds} s  ${result.commit}  ${summary(result)}`;
  }

  #read(): Result[] {
    if (!existsSync(this.#path)) return [];
    return listOf(parseJson(readFileSync(this.#path, "utf8"))).map((each) => ({
      name: textAt(each, "name") ?? "",
      commit: textAt(each, "commit") ?? "",
      seconds: Number(at(each, "seconds")),
      passed: Number(at(each, "passed")),
      failures: listOf(at(each, "failures")).map(String),
    }));
  }
}
