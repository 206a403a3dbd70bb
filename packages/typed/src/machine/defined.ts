import { type LogIndex, RaftError, shortened } from "@quorate/core";
import type { StatePath } from "../drafts/transaction.ts";
import { isSame } from "../values/plain.ts";
import type { Definition, Platform, StateFunction } from "./definition.ts";
import type { Formats, TypedFormat } from "./format.ts";
import { TypedRegistry } from "./registry.ts";
import { encodeThrown } from "./result.ts";
import type { StepFailure } from "./step-records.ts";

/** A `StateChange` without the types of the commands. */
export type UntypedChange =
  | { readonly kind: "restored" }
  | {
      readonly kind: "applied";
      readonly index: LogIndex;
      readonly command: string;
      readonly args: readonly unknown[];
      readonly result: unknown;
      readonly paths: readonly StatePath[];
    };

/** A listener of `onApplied`, without the types of the state and the commands. */
export type UntypedListener = (change: UntypedChange, state: object) => unknown;

/** A query to a replica of typed state. `on`, `onApplied` and `calls` create these queries. */
export type ReplicatedQuery =
  | { readonly kind: "query"; readonly name: string; readonly args: readonly unknown[] }
  /** Runs a command without effect, and throws if it is not deterministic. */
  | { readonly kind: "rehearse"; readonly command: Uint8Array }
  /** Answers with the initial fields that are not in the log yet. */
  | { readonly kind: "new-fields" }
  /**
   * Registers `listener`. First passes the function that removes it to `onListening`, and then
   * calls `listener` for the first time.
   */
  | {
      readonly kind: "listen";
      readonly listener: UntypedListener;
      readonly onListening: (end: () => void) => void;
    };

/** The query with which a caller begins. */
export interface NewFieldsQuery {
  readonly kind: "new-fields";
  /** Gets a function that tells, at any later time, the number of the format in use. */
  readonly onFormat?: (used: () => number) => void;
  /** Asks for that number instead, from a caller that may be on another host. */
  readonly isForFormat?: boolean;
  /** Asks for the registry's `secret` instead. An older version answers with the fields. */
  readonly isForSecret?: boolean;
  /** Asks instead how many of the definition's `steps` have run. */
  readonly isForSteps?: boolean;
  /** Asks for a `StepsAnswer` in place of that number. Quorate 0.11.0 still answers with the number. */
  readonly isForFailure?: boolean;
}

/** How far a group has come with the steps of its schema. */
export interface StepsAnswer {
  readonly doneCount: number;
  readonly failure?: StepFailure | undefined;
  /** Whether that step is to be tried again, since the replica has started after the failure. */
  readonly isRetryDue?: boolean;
}

/** A query that may come from another host. It is answered with `[answer]`, or `[undefined, thrown]`. */
export interface DistantQuery {
  readonly kind: "query";
  readonly name: string;
  readonly args: readonly unknown[];
  /** What is thrown is then encoded as for a command, so that it keeps its class. */
  readonly encodesErrors?: boolean;
}

/** What the state machine of a definition does, whether its state is in memory or in a database. */
export abstract class DefinedMachine {
  readonly registry: TypedRegistry;
  protected readonly definition: Definition;
  protected readonly platform: Platform;
  protected readonly formats: Formats;
  /** The entry of the step that had last failed when this replica started. */
  protected failureAtStart: LogIndex | undefined;

  constructor(definition: Definition, platform: Platform, formats: Formats) {
    const { commands, steps, formatMax } = definition;
    this.registry = new TypedRegistry(
      commands.keys(),
      { known: formats, formatMax, used: () => this.usedFormat() },
      steps.map(({ name }) => name),
    );
    this.definition = definition;
    this.platform = platform;
    this.formats = formats;
  }

  query(query: ReplicatedQuery): unknown {
    switch (query.kind) {
      case "query":
        return this.#answer(query);
      case "rehearse":
        return this.#rehearse(query.command);
      case "new-fields":
        return this.#describe(query);
      case "listen":
        return this.listen(query.listener, query.onListening);
      default:
        throw new RaftError("invalid_argument", "read typed state through its `on(replica)`");
    }
  }

  commandFlaw(command: Uint8Array): string | undefined {
    try {
      const { name } = this.formats.decodeCommand(command);
      if (name !== undefined && !this.registry.names.has(name)) throw lacking(name);
      return undefined;
    } catch (error) {
      if (error instanceof RaftError) return error.reason;
      throw error;
    }
  }

  /** The number of the format that the group uses. */
  protected abstract usedFormat(): number;

  /** The initial fields that are not in the log yet. */
  protected abstract newFields(): ReadonlyMap<string, unknown>;

  /** Runs the query `name`, and returns a copy of its answer. */
  protected abstract answerOf(run: StateFunction, args: readonly unknown[], name: string): unknown;

  /** Runs a command without effect, and returns plain data that describes all that it has done. */
  protected abstract rehearsalOf(
    run: StateFunction,
    args: readonly unknown[],
    format: TypedFormat,
  ): unknown;

  protected abstract listen(
    listener: UntypedListener,
    onListening: (end: () => void) => void,
  ): void;

  /** Notes that the entry at `index` uses the command `name`, and returns its function. */
  protected use(name: string, index: LogIndex): StateFunction {
    const run = this.definition.commands.get(name);
    // This stops the replica: others know the command, and to skip it would be to differ from them.
    if (run === undefined) throw cannotApply(name, index);
    this.registry.uses.set(name, index);
    if (this.definition.migrations.has(name)) this.registry.migrations.add(name);
    return run;
  }

  /** After a restore. The snapshot may be of a version that did not yet call a command a migration. */
  protected checkMigrations(): void {
    const { migrations, uses } = this.registry;
    for (const name of this.definition.migrations) if (uses.has(name)) migrations.add(name);
    const lacked = [...migrations].find((name) => !this.registry.names.has(name));
    if (lacked !== undefined) throw cannotRestore(lacked);
  }

  #answer({ name, args, encodesErrors }: DistantQuery): unknown {
    const run = this.definition.queries.get(name);
    if (run === undefined) {
      throw new RaftError("invalid_argument", `this replica has no query ${shortened(name)}`);
    }
    if (encodesErrors !== true) return this.answerOf(run, args, name);
    try {
      return [this.answerOf(run, args, name)];
    } catch (error) {
      if (error instanceof RaftError) throw error;
      return [undefined, encodeThrown(error, this.definition.errors)];
    }
  }

  #rehearse(command: Uint8Array): void {
    const format = this.formats.of("command", command);
    const { name = "" } = format.decodeCommand(command);
    const run = this.definition.commands.get(name);
    if (run === undefined) throw lacking(name);
    const attempt = (): unknown =>
      this.rehearsalOf(run, format.decodeCommand(command).args, format);
    let isRepeatable = true;
    const source = this.platform.findImpurity(() => {
      isRepeatable = isSame(attempt(), attempt());
    });
    if (source === undefined && isRepeatable) return;
    const problem =
      source === undefined
        ? "did not do the same twice in the same state: it may read a variable or make a random id"
        : `uses ${source}`;
    throw new RaftError(
      "invalid_argument",
      `the command ${name} ${problem}, so replicas would differ. Pass that value as an argument`,
    );
  }

  #describe({
    onFormat,
    isForFormat,
    isForSecret,
    isForSteps,
    isForFailure,
  }: NewFieldsQuery): unknown {
    const { registry } = this;
    if (isForSecret === true) return registry.secret;
    if (isForFormat === true) return registry.format;
    if (isForSteps === true) {
      const { doneCount, failure } = registry.steps;
      const isRetryDue = failure?.index === this.failureAtStart;
      return isForFailure === true
        ? ({ doneCount, failure, isRetryDue } satisfies StepsAnswer)
        : doneCount;
    }
    onFormat?.(() => registry.format);
    return this.newFields();
  }
}

function lacking(name: string): RaftError {
  return new RaftError(
    "unsupported_version",
    `this replica has no command ${name}: run a version of the program that has it on every member`,
  );
}

/** The error that stops a replica at an entry whose command it lacks. */
export function cannotApply(name: string, index: LogIndex): RaftError {
  return new RaftError(
    "state_machine_failed",
    `this version of the program has no command ${name}, which the group has used at entry ${index}: ` +
      "start this node with a version that has it; its data is unharmed",
  );
}

function cannotRestore(name: string): RaftError {
  return new RaftError(
    "state_machine_failed",
    `this version of the program lacks the migration ${name}, which has changed the shape of the state: ` +
      "start this node with a version that has it; its data is unharmed",
  );
}
