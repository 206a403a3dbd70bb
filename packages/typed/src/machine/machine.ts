import { type Entry, type LogIndex, RaftError, shortened } from "@quorate/core";
import { inBackground, type MemorySnapshots, type StateMachine } from "@quorate/runtime";
import { copyOf, isSame, put } from "../values/plain.ts";
import type { StatePath, Transaction } from "../drafts/transaction.ts";
import type { Definition, Platform, StateFunction } from "./definition.ts";
import { type Formats, ownFormats, type TypedFormat } from "./format.ts";
import { TypedRegistry } from "./registry.ts";
import { encodeThrown } from "./result.ts";
import { KeptState } from "./state.ts";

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
}

/** A query that may come from another host. It is answered with `[answer]`, or `[undefined, thrown]`. */
export interface DistantQuery {
  readonly kind: "query";
  readonly name: string;
  readonly args: readonly unknown[];
  /** What is thrown is then encoded as for a command, so that it keeps its class. */
  readonly encodesErrors?: boolean;
}

/** Runs the commands and queries of a definition on one replica. */
export class TypedMachine implements StateMachine<ReplicatedQuery, unknown> {
  readonly registry: TypedRegistry;
  readonly #definition: Definition;
  readonly #platform: Platform;
  readonly #formats: Formats;
  readonly #state: KeptState;
  readonly #listeners = new Set<UntypedListener>();

  readonly snapshots: MemorySnapshots = {
    kind: "memory",
    save: () => this.#state.save(this.registry.save()),
    restore: async (chunks) => {
      this.registry.restore(await this.#state.restore(chunks, this.#formats));
      this.#checkMigrations();
      this.#tell(this.#listeners, { kind: "restored" });
    },
  };

  readonly digest: () => Promise<Uint8Array> = inBackground(() => this.#state.digest());

  constructor(
    definition: Definition,
    platform: Platform,
    pause: () => Promise<void>,
    formats: Formats = ownFormats,
  ) {
    this.registry = new TypedRegistry(definition.commands.keys(), {
      known: formats,
      formatMax: definition.formatMax,
      used: () => this.#state.format.number,
    });
    this.#formats = formats;
    this.#definition = definition;
    this.#platform = platform;
    this.#state = new KeptState(pause);
  }

  apply(entries: readonly Entry[]): readonly Uint8Array[] {
    return entries.map((entry) => this.#applyOne(entry));
  }

  query(query: ReplicatedQuery): unknown {
    switch (query.kind) {
      case "query":
        return this.#answer(query);
      case "rehearse":
        return this.#rehearse(query.command);
      case "new-fields":
        return this.#newFields(query);
      case "listen":
        this.#listeners.add(query.listener);
        query.onListening(() => void this.#listeners.delete(query.listener));
        return this.#tell([query.listener], { kind: "restored" });
      default:
        throw new RaftError("invalid_argument", "read typed state through its `on(replica)`");
    }
  }

  commandFlaw(command: Uint8Array): string | undefined {
    try {
      const { name } = this.#formats.decodeCommand(command);
      if (name !== undefined) this.#commandOf(name);
      return undefined;
    } catch (error) {
      if (error instanceof RaftError) return error.reason;
      throw error;
    }
  }

  frees(command: Uint8Array): boolean {
    // This is asked at the limit on memory, where too few commands pass for a digest to become due.
    this.#state.measure();
    if (this.commandFlaw(command) !== undefined) return false;
    const { name } = this.#formats.decodeCommand(command);
    // No command is proposed before the initial fields, not even one that frees memory.
    return name === undefined || this.#definition.frees.has(name);
  }

  memoryBytes(): number {
    return this.#state.memoryBytes;
  }

  #applyOne({ index, data }: Entry): Uint8Array {
    const format = this.#formats.of("command", data);
    const { name, args, fields } = format.decodeCommand(data);
    this.#state.adopt(format);
    if (fields !== undefined) this.#introduce(fields);
    if (name === undefined) {
      this.registry.add(args[0], args[1]);
      return format.encodeReturned(undefined);
    }
    const run = this.#definition.commands.get(name);
    // This stops the replica: others know the command, and to skip it would be to differ from them.
    if (run === undefined) throw cannotApply(name, index);
    this.registry.uses.set(name, index);
    if (this.#definition.migrations.has(name)) this.registry.migrations.add(name);
    const transaction = this.#state.begin();
    const { bytes, isPrepared } = this.#attempt(format, run, transaction, args);
    if (!isPrepared) return bytes;
    const paths = this.#listeners.size > 0 ? transaction.paths() : undefined;
    this.#state.commit(transaction);
    if (paths === undefined) return bytes;
    this.#tell(this.#listeners, {
      kind: "applied",
      index,
      command: name,
      // The command may have changed its own.
      args: format.decodeCommand(data).args,
      result: format.decodeResult(bytes, this.#definition.errors).value,
      paths,
    });
    return bytes;
  }

  /** After a restore. The snapshot may be of a version that did not yet call a command a migration. */
  #checkMigrations(): void {
    const { migrations, uses } = this.registry;
    for (const name of this.#definition.migrations) if (uses.has(name)) migrations.add(name);
    const lacked = [...migrations].find((name) => !this.#definition.commands.has(name));
    if (lacked !== undefined) throw cannotRestore(lacked);
  }

  #introduce(fields: ReadonlyMap<unknown, unknown>): void {
    const own: ReadonlyMap<unknown, unknown> = this.#definition.initial;
    // So far, listeners have seen this program's initial fields, and the log may have another's.
    const isNews = this.#state
      .introduce(fields)
      .some((name) => !isSame(fields.get(name), own.get(name)));
    if (isNews) this.#tell(this.#listeners, { kind: "restored" });
  }

  /** Runs a command, and prepares its changes. There are none if it throws. */
  #attempt(
    format: TypedFormat,
    run: StateFunction,
    transaction: Transaction,
    args: readonly unknown[],
  ): { readonly bytes: Uint8Array; readonly isPrepared: boolean } {
    try {
      const bytes = format.encodeReturned(run(transaction.state, args));
      transaction.prepare();
      return { bytes, isPrepared: true };
    } catch (error) {
      return { bytes: format.encodeThrown(error, this.#definition.errors), isPrepared: false };
    }
  }

  #answer({ name, args, encodesErrors }: DistantQuery): unknown {
    const run = this.#definition.queries.get(name);
    if (run === undefined) {
      throw new RaftError("invalid_argument", `this replica has no query ${shortened(name)}`);
    }
    const view = this.#view();
    if (encodesErrors !== true) return view.copy(run(view.state, args));
    try {
      return [view.copy(run(view.state, args))];
    } catch (error) {
      if (error instanceof RaftError) throw error;
      return [undefined, encodeThrown(error, this.#definition.errors)];
    }
  }

  #rehearse(command: Uint8Array): void {
    const format = this.#formats.of("command", command);
    const { name = "" } = format.decodeCommand(command);
    const run = this.#commandOf(name);
    const attempt = (): unknown => {
      const transaction = this.#view();
      const { args } = format.decodeCommand(command);
      const { bytes, isPrepared } = this.#attempt(format, run, transaction, args);
      return [bytes, isPrepared && transaction.describe()];
    };
    let isRepeatable = true;
    const source = this.#platform.findImpurity(() => {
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

  #commandOf(name: string): StateFunction {
    const run = this.#definition.commands.get(name);
    if (run !== undefined) return run;
    throw new RaftError(
      "unsupported_version",
      `this replica has no command ${name}: run a version of the program that has it on every member`,
    );
  }

  #newFields({ onFormat, isForFormat, isForSecret }: NewFieldsQuery): unknown {
    if (isForSecret === true) return this.registry.secret;
    if (isForFormat === true) return this.registry.format;
    onFormat?.(() => this.registry.format);
    return new Map([...this.#definition.initial].filter(([name]) => !this.#state.knows(name)));
  }

  /** A transaction that is only for reading, with the initial fields that are not in the log yet. */
  #view(): Transaction {
    const view = this.#state.begin();
    for (const [name, value] of this.#definition.initial) {
      if (!this.#state.knows(name) && !Object.hasOwn(view.state, name)) {
        put(view.state, name, copyOf(value));
      }
    }
    return view;
  }

  #tell(listeners: Iterable<UntypedListener>, change: UntypedChange): void {
    for (const listener of listeners) {
      try {
        const result = listener(change, this.#view().state);
        if (result instanceof Promise) result.catch((error: unknown) => this.#platform.warn(error));
      } catch (error) {
        this.#platform.warn(error);
      }
    }
  }
}

function cannotApply(name: string, index: LogIndex): RaftError {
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
