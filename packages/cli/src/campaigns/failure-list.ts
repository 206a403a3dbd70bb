import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, parse } from "node:path";
import { decodeJson, integer, objectOf, oneOf, type Shape } from "@quorate/wire";
import { CommandError, exitStatus } from "../shell/exit-status.ts";
import { onFile } from "./on-file.ts";
import { levels, type Subject } from "./settings.ts";

/** A seed that failed. */
export interface Failure extends Subject {
  readonly seed: number;
  /** The version of the code that failed. */
  readonly commit: string;
  /** The first line of what went wrong. */
  readonly what: string;
}

/**
 * The seeds that failed, with one JSON object per line. The list outlives the campaign, so that the next one
 * can try them again. Next to it is a folder with a scenario for each. Every method throws a usage error for
 * files that cannot be read or written.
 */
export class FailureList {
  readonly #path: string;

  constructor(path: string) {
    this.#path = path;
  }

  /** All failures, oldest first. Throws if the file is not such a list. */
  read(): readonly Failure[] {
    if (!existsSync(this.#path)) return [];
    const lines = onFile(this.#path, () => readFileSync(this.#path, "utf8")).split("\n");
    return lines.flatMap((line, offset) => {
      if (line.trim() === "") return [];
      const failure = decodeJson(line, "the line", failureShape, () => undefined);
      if (failure !== undefined) return [failure];
      const where = `${this.#path}, line ${offset + 1}`;
      throw new CommandError(`${where}: not a simulation failure`, exitStatus.usage);
    });
  }

  /** Adds a failure, unless its seed is already in the list. */
  add(failure: Failure): void {
    if (this.read().some((known) => isSameRun(known, failure))) return;
    onFile(this.#path, () => {
      mkdirSync(dirname(this.#path), { recursive: true });
      appendFileSync(this.#path, `${JSON.stringify(failure)}\n`);
    });
  }

  /** Removes the failures for which `isGone` is true. */
  remove(isGone: (failure: Failure) => boolean): void {
    const kept = this.read().filter((failure) => !isGone(failure));
    const text = kept.map((failure) => `${JSON.stringify(failure)}\n`).join("");
    onFile(this.#path, () => writeFileSync(this.#path, text));
  }

  /** Saves a scenario and returns the path of its file. */
  keepScenario(kind: string, seed: number, text: string): string {
    const { dir, name, ext } = parse(this.#path);
    const folder = join(dir, ext === "" ? `${name}-scenarios` : name);
    const path = join(folder, `${kind}-${seed}.txt`);
    onFile(path, () => {
      mkdirSync(folder, { recursive: true });
      writeFileSync(path, text);
    });
    return path;
  }
}

/** Whether two failures are of the same run. */
export function isSameRun(one: Failure, other: Failure): boolean {
  const isSameService = (one.service ?? "registers") === (other.service ?? "registers");
  return one.level === other.level && one.seed === other.seed && isSameService;
}

const textOrEmpty: Shape<string> = (value) => (typeof value === "string" ? value : "");

/** The list may come from a program with other services. A name is also used for files. */
const serviceName: Shape<string | undefined> = (value) =>
  typeof value === "string" && /^[a-z-]{1,40}$/.test(value) ? value : undefined;

const failureShape = objectOf<Failure>({
  level: oneOf(...levels),
  service: serviceName,
  seed: integer,
  commit: textOrEmpty,
  what: textOrEmpty,
});
