import type { Entry } from "@quorate/core";
import { inBackground, type MemorySnapshots, type StateMachine } from "@quorate/runtime";
import { copyOf, isSame, put } from "../values/plain.ts";
import type { Transaction } from "../drafts/transaction.ts";
import {
  DefinedMachine,
  type ReplicatedQuery,
  type UntypedChange,
  type UntypedListener,
} from "./defined.ts";
import type { Definition, Platform, StateFunction } from "./definition.ts";
import { type Formats, ownFormats, type TypedFormat } from "./format.ts";
import { KeptState } from "./state.ts";

/** Runs the commands and queries of a definition on one replica, whose state is in memory. */
export class TypedMachine extends DefinedMachine implements StateMachine<ReplicatedQuery, unknown> {
  readonly #state: KeptState;
  readonly #listeners = new Set<UntypedListener>();

  readonly snapshots: MemorySnapshots = {
    kind: "memory",
    save: () => this.#state.save(this.registry.save()),
    restore: async (chunks) => {
      this.registry.restore(await this.#state.restore(chunks, this.formats));
      this.checkMigrations();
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
    super(definition, platform, formats);
    this.#state = new KeptState(pause);
  }

  apply(entries: readonly Entry[]): readonly Uint8Array[] {
    return entries.map((entry) => this.#applyOne(entry));
  }

  frees(command: Uint8Array): boolean {
    // This is asked at the limit on memory, where too few commands pass for a digest to become due.
    this.#state.measure();
    if (this.commandFlaw(command) !== undefined) return false;
    const { name } = this.formats.decodeCommand(command);
    // No command is proposed before the initial fields, not even one that frees memory.
    return name === undefined || this.definition.frees.has(name);
  }

  memoryBytes(): number {
    return this.#state.memoryBytes;
  }

  protected usedFormat(): number {
    return this.#state.format.number;
  }

  protected newFields(): ReadonlyMap<string, unknown> {
    return new Map([...this.definition.initial].filter(([name]) => !this.#state.knows(name)));
  }

  protected answerOf(run: StateFunction, args: readonly unknown[]): unknown {
    const view = this.#view();
    return view.copy(run(view.state, args));
  }

  protected rehearsalOf(
    run: StateFunction,
    args: readonly unknown[],
    format: TypedFormat,
  ): unknown {
    const transaction = this.#view();
    const { bytes, isPrepared } = this.#attempt(format, run, transaction, args);
    return [bytes, isPrepared && transaction.describe()];
  }

  protected listen(listener: UntypedListener, onListening: (end: () => void) => void): void {
    this.#listeners.add(listener);
    onListening(() => void this.#listeners.delete(listener));
    this.#tell([listener], { kind: "restored" });
  }

  #applyOne({ index, data }: Entry): Uint8Array {
    const format = this.formats.of("command", data);
    const { name, args, fields } = format.decodeCommand(data);
    this.#state.adopt(format);
    if (fields !== undefined) this.#introduce(fields);
    if (name === undefined) {
      this.registry.add(args[0], args[1], index);
      return format.encodeReturned(undefined);
    }
    const run = this.use(name, index);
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
      result: format.decodeResult(bytes, this.definition.errors).value,
      paths,
    });
    return bytes;
  }

  #introduce(fields: ReadonlyMap<unknown, unknown>): void {
    const own: ReadonlyMap<unknown, unknown> = this.definition.initial;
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
      return { bytes: format.encodeThrown(error, this.definition.errors), isPrepared: false };
    }
  }

  /** A transaction that is only for reading, with the initial fields that are not in the log yet. */
  #view(): Transaction {
    const view = this.#state.begin();
    for (const [name, value] of this.definition.initial) {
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
        if (result instanceof Promise) result.catch((error: unknown) => this.platform.warn(error));
      } catch (error) {
        this.platform.warn(error);
      }
    }
  }
}
