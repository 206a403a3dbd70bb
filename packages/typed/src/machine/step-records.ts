import { type LogIndex, RaftError } from "@quorate/core";
import type { PendingStep } from "@quorate/runtime";
import { itemsOf } from "../values/plain.ts";

/** The last attempt at a step, which has failed. */
export interface StepFailure {
  readonly name: string;
  /** The entry of that attempt. The next attempt must name it, so that the step runs once for all who ask. */
  readonly index: LogIndex;
  readonly reason: string;
}

const stepName = /^step (\d+) of the schema \([0-9a-f]+\)$/;

/** The number of the step that has `name` in the log, from 1 on; undefined for the name of a command. */
export function stepNumberOf(name: string): number | undefined {
  const [, number] = stepName.exec(name) ?? [];
  return number === undefined ? undefined : Number(number);
}

/** What a registry knows about the steps of a schema that have not run, and about the commands that need them. */
export class StepRecords {
  failure: StepFailure | undefined;
  /** The names of this version's steps. */
  readonly #names: readonly string[];
  /** The registry's names of the steps that have run, and of the commands that the group has used. */
  readonly #done: ReadonlySet<string>;
  readonly #uses: ReadonlyMap<string, LogIndex>;
  /** The commands that need no further step, since some version had them, and all steps of that version have run. */
  #ready = new Set<unknown>();

  constructor(
    names: readonly string[],
    done: ReadonlySet<string>,
    uses: ReadonlyMap<string, LogIndex>,
  ) {
    this.#names = names;
    this.#done = done;
    this.#uses = uses;
  }

  /** How many of this version's steps have run. */
  get doneCount(): number {
    return this.#names.filter((name) => this.#done.has(name)).length;
  }

  /** The first of this version's steps that has not run. */
  get pending(): PendingStep | undefined {
    const last = this.#names.at(-1);
    if (last === undefined || this.#done.has(last)) return undefined;
    const name = this.#names.find((each) => !this.#done.has(each)) ?? last;
    const reason = this.failure?.name === name ? this.failure.reason : undefined;
    const step = `step ${this.#names.indexOf(name) + 1} of the schema`;
    const text =
      reason === undefined
        ? `${step} has not run yet, and needs every member to have it`
        : `${step} has failed: ${reason}`;
    const refusalOf = (command: string): RaftError | undefined => {
      if (this.#uses.has(command) || this.#ready.has(command) || isStep(command)) return undefined;
      const why = `the command ${command} is new, and may rely on the steps that came with it, but ${text}`;
      return new RaftError("unsupported_version", why);
    };
    return { name, text, hasFailed: reason !== undefined, refusalOf };
  }

  /** A member has run a version of the program that has exactly the commands and steps in `names`. */
  noteVersion(names: ReadonlySet<string>): void {
    if (this.#names.length === 0) return;
    if ([...names].some((name) => isStep(name) && !this.#done.has(name))) return;
    for (const name of names) if (!isStep(name)) this.#ready.add(name);
  }

  /** All of it as plain data, or undefined if there is nothing to keep. */
  save(): unknown {
    const { failure } = this;
    const unused = [...this.#ready].filter((name) => !this.#uses.has(String(name)));
    const ready = this.#names.length > 0 ? new Set(unused) : undefined;
    if (failure === undefined) return ready && [ready];
    return [ready, failure.name, failure.index, failure.reason];
  }

  /** Replaces all with what `save` gave. If that tells nothing of commands, it is derived from `versions`. */
  restore(data: unknown, versions: readonly ReadonlySet<string>[]): void {
    const [ready, name, index, reason] = itemsOf(data);
    this.failure =
      typeof name === "string" ? { name, index: Number(index), reason: String(reason) } : undefined;
    this.#ready = ready instanceof Set ? ready : new Set();
    if (!(ready instanceof Set)) for (const names of versions) this.noteVersion(names);
  }
}

function isStep(name: string): boolean {
  return stepName.test(name);
}
