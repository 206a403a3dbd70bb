import { givenBytes } from "@quorate/client/internal";
import type { Entry } from "@quorate/core";
import type { MemorySnapshots, StateMachine } from "@quorate/runtime";
import { type KvAnswer, type KvQuery, StoreMachine } from "@quorate/store";

/**
 * The store as a bare state machine, which puts, gets and deletes single keys, and does all its
 * work at once. It reads every format, but never takes its group to a newer one: for that, and for
 * all other features, use `openStore`.
 */
export class KvStore implements StateMachine<KvQuery, KvAnswer> {
  readonly #machine = new StoreMachine();

  /**
   * Saves and restores the whole store. `save` takes its view at once, at no cost, and commands continue to
   * be applied while it is read. If `restore` rejects, it leaves a part of the new state behind.
   */
  readonly snapshots: MemorySnapshots = this.#machine.snapshots;

  /**
   * Applies commands in log order. A malformed one changes nothing, and its result says so. Throws
   * `unsupported_version` for a command of a later version, since other replicas may be applying it.
   */
  apply(entries: readonly Entry[]): readonly Uint8Array[] {
    return this.#machine.applyNow(entries);
  }

  /**
   * Returns what is wrong with a command of a later version, or with bytes that are not a command,
   * so that they stay out of the log.
   */
  commandFlaw(command: Uint8Array): string | undefined {
    return this.#machine.commandFlaw(command);
  }

  /** The value of `query.key`, which no later command changes. */
  query(query: KvQuery): KvAnswer {
    return this.#machine.query({ key: givenBytes("key", query.key) });
  }

  /**
   * A digest of all keys, values and indexes. `apply` keeps it up to date, so calling this costs nothing. A
   * state machine that wraps the store passes it on, combined with a digest of its own state.
   */
  digest(): Uint8Array {
    return this.#machine.digest();
  }

  /** How much memory the keys and values take, in bytes. */
  memoryBytes(): number {
    return this.#machine.memoryBytes();
  }

  /** Whether `command` can only make the state smaller. */
  frees(command: Uint8Array): boolean {
    return this.#machine.frees(command);
  }

  /** See `StateMachine.fitsWhenFull`. @internal */
  fitsWhenFull(command: Uint8Array, pendingBytes: number): boolean | "wait" {
    return this.#machine.fitsWhenFull(command, pendingBytes);
  }

  /** See `StateMachine.mayGoBack`. @internal */
  mayGoBack(): boolean {
    return this.#machine.mayGoBack();
  }

  /** The number of keys. */
  get keyCount(): number {
    return this.#machine.keyCount;
  }
}
