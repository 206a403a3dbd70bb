import { execFileSync } from "node:child_process";
import { version } from "@quorate/node";
import type { FailureList } from "./failure-list.ts";
import { subjectOf } from "./level.ts";
import { isBuiltIn, type Subject } from "./settings.ts";

/** How many failures of a campaign are reported in full. */
const fullCountMax = 10;

/** Reports failures: what went wrong, where, how to repeat each, and where its smallest scenario is. */
export class FailureReport {
  readonly #subject: Subject;
  readonly #list: FailureList;
  readonly #print: (text: string) => void;
  #toldCount = 0;
  /** Determined once, and only if something fails. */
  #commit: string | undefined;

  constructor(subject: Subject, list: FailureList, print: (text: string) => void) {
    this.#subject = subject;
    this.#list = list;
    this.#print = print;
  }

  /** Reports a seed that failed, and adds it to the list. The first ones are reported in full. */
  tell(seed: number, message: string): void {
    const what = firstLine(message);
    this.#commit ??= commitOf();
    const failure = { ...subjectOf(this.#subject, seed), seed, commit: this.#commit, what };
    this.#toldCount += 1;
    const isFull = this.#toldCount <= fullCountMax;
    const level =
      failure.service === undefined ? "" : ` --level whole --service ${failure.service}`;
    const look = `\nto see it in a browser: quorate sim --seed ${seed}${level} --open`;
    const isShown = failure.service === undefined || isBuiltIn(failure.service);
    const full = `${message}\ncommit ${failure.commit}${isShown ? look : ""}`;
    this.#print(isFull ? full : what);
    this.#list.add(failure);
  }

  /** Saves the smallest scenario of a seed that failed, and reports where. */
  keep(seed: number, scenario: string): void {
    const { level, service } = subjectOf(this.#subject, seed);
    const path = this.#list.keepScenario(
      service === undefined || service === "registers" ? level : service,
      seed,
      scenario,
    );
    this.#print(`seed ${seed}, smallest scenario: ${path}`);
  }
}

/** The first line of a message. */
export function firstLine(text: string): string {
  return text.split("\n")[0] ?? "";
}

/** Identifies the running code: the commit of the working directory, or the version. */
function commitOf(): string {
  try {
    const args = ["rev-parse", "--short", "HEAD"];
    return execFileSync("git", args, {
      encoding: "utf8",
      stdio: ["ignore", "pipe", "ignore"],
    }).trim();
  } catch {
    return version;
  }
}
