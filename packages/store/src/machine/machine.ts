import { type Entry, lastOf, type LogIndex } from "@quorate/core";
import type { MemorySnapshots, StateMachine } from "@quorate/runtime";
import { decodeStoreCommand, isUnsupported, mayGrow, type Step } from "../format/command.ts";
import { restoreState } from "../format/restorer.ts";
import { encodeStoreSnapshot } from "../format/snapshot.ts";
import type { Admin } from "../model/admin.ts";
import { byteArrayOf, byteStringOf } from "../model/bytes.ts";
import { endOfKeys, type LeaseId, type Revision } from "../model/keys.ts";
import { historyDefault, storeFormat } from "../model/limits.ts";
import type { StoreStatus } from "../model/status.ts";
import type { ImplicitLeases } from "../state/implicit-leases.ts";
import { State } from "../state/state.ts";
import type { Version } from "../state/version.ts";
import { currentOf, type View } from "../state/view.ts";
import { atOnce, TimeSlicer, type Work } from "../tree/work.ts";
import { fitsReserve, fitsWhenFull, type MemoryBudget, addsMemory, noBudget } from "./admission.ts";
import { Applier } from "./applier.ts";
import { type MachineObserver, nobody } from "./observer.ts";

/** A query for the value of `key`. */
export interface KvQuery {
  readonly key: Uint8Array;
}

/**
 * The value of a key, and the log index at which it was put. The bytes may be shared, so do not
 * change them.
 */
export interface KvValue {
  readonly value: Uint8Array;
  readonly modifiedIndex: LogIndex;
  /** The revision at which the value was put. In format 1, the revision is the log index. */
  readonly revision?: Revision;
}

/** The value of the requested key; undefined if there is none. */
export type KvAnswer = KvValue | undefined;

/**
 * The state machine of the store. It begins in format 1, and moves to a newer format when it
 * applies an entry that says so.
 */
export class StoreMachine implements StateMachine<KvQuery, KvAnswer> {
  static readonly #ownApply: unknown = Reflect.get(this.prototype, "apply");

  /** Whether a program has replaced `apply`, in `machine` or in this class. @internal */
  static isPatched(machine: StoreMachine): boolean {
    return machine.apply !== this.#ownApply;
  }

  readonly #slicer: TimeSlicer;
  readonly #observer: MachineObserver;
  #applier: Applier;
  #view: View | undefined;
  /** Stands for that of the state while a snapshot is being restored. */
  #lastAdmin: Admin | undefined;
  #appliedIndex: LogIndex = 0;
  #isChanging = false;
  #isBlank = true;
  #isRewinding = false;
  readonly snapshots: MemorySnapshots;
  /** Decides what is accepted when the memory is full. @internal */
  budget: MemoryBudget = noBudget;
  /** Whether each apply prunes all that is due. Whoever turns this off must call `prune`. @internal */
  prunesAtOnce = true;

  /** With a `slicer`, long work is done in slices. */
  constructor(slicer?: TimeSlicer, observer: MachineObserver = nobody) {
    this.#slicer = slicer ?? new TimeSlicer();
    this.#observer = observer;
    this.#applier = new Applier(new State(), this.#slicer, observer);
    this.snapshots = {
      kind: "memory",
      save: () => {
        const chunks = encodeStoreSnapshot(this.#applier.state.view());
        return slicer === undefined ? chunks : sliced(chunks, slicer);
      },
      restore: (chunks) => this.#restore(chunks),
    };
  }

  /** An immutable view of the current state. Undefined in the middle of an apply or a restore. */
  get view(): View | undefined {
    if (!this.#isChanging) this.#view ??= this.#applier.state.view();
    return this.#view;
  }

  get format(): number {
    return this.#applier.state.format;
  }

  /**
   * The index of the last entry that this machine has applied. The replica may be further, because
   * snapshots and repeated commands do not move this index.
   */
  get appliedIndex(): LogIndex {
    return this.#appliedIndex;
  }

  get admin(): Admin {
    return this.#lastAdmin ?? this.#applier.state.admin;
  }

  /**
   * The size of the keys, the leases and the history, in bytes. The size is the same on all
   * members.
   */
  get sizeBytes(): number {
    const { heapBytes, arrayBytes, historyBytes } = this.#applier.state;
    return heapBytes + arrayBytes + historyBytes;
  }

  /** Whether the machine has neither applied a command nor restored a snapshot. */
  get isBlank(): boolean {
    return this.#isBlank;
  }

  get keyCount(): number {
    return this.#applier.state.versions.keyCount;
  }

  /** Whether an apply or a restore is in progress. @internal */
  get isChanging(): boolean {
    return this.#isChanging;
  }

  /** The revision as it is now, which may be in the middle of an entry. @internal */
  get revision(): Revision {
    return this.#applier.state.revision;
  }

  /** Whether `prune` has work to do, now or after a backlog. @internal */
  get needsPruning(): boolean {
    return this.#applier.state.versions.needsPruning;
  }

  /** The implicit leases as they are now, which may be in the middle of an entry. @internal */
  get implicit(): ImplicitLeases<Version> {
    return this.#applier.state.implicit;
  }

  /** The memory of the windows of rate limits, in bytes. @internal */
  get windowBytes(): number {
    return this.#applier.state.windowBytes;
  }

  /** Whether there is a lease `id` that is not an implicit one. @internal */
  hasGranted(id: LeaseId): boolean {
    return this.#applier.state.granted.get(id) !== undefined;
  }

  /** The part of `memoryBytes` that is on the JavaScript heap, which has a limit of its own. */
  get objectBytes(): number {
    const { heapBytes, historyBytes, limits } = this.#applier.state;
    // A history of ordinary size does not count: a delete moves a value there, and must still count as freeing
    // memory.
    return (
      heapBytes + Math.max(0, Math.min(historyBytes, limits.bytesMax) - historyDefault.bytesMax)
    );
  }

  memoryBytes(): number {
    return this.objectBytes + this.#applier.state.arrayBytes;
  }

  /** Returns the fields of a member's status that describe the state. */
  figures(): Omit<StoreStatus, "format" | "watchCount"> {
    const { state } = this.#applier;
    const { revision, compactedRevision, leases, history, historyBytes, limits } = state;
    const { implicit, windowBytes: bytes, droppedCount } = state;
    const { countMax, bytesMax } = limits;
    return {
      revision,
      compactedRevision,
      keyCount: this.keyCount,
      leaseCount: leases.weight,
      history: { countMax, bytesMax, count: history.end - history.start, bytes: historyBytes },
      ...(state.format > 3 && { windows: { count: implicit.windowCount, bytes, droppedCount } }),
    };
  }

  /**
   * Lets the next restore take the machine back to its beginning, from where it may be given
   * another log.
   *
   * @internal
   */
  rewind(): void {
    this.#appliedIndex = 0;
    this.#isRewinding = true;
  }

  apply(entries: readonly Entry[]): readonly Uint8Array[] | Promise<readonly Uint8Array[]> {
    return this.#slicer.run(this.#apply(entries));
  }

  /** Applies `entries` as `apply` does, but synchronously, however long that takes. */
  applyNow(entries: readonly Entry[]): readonly Uint8Array[] {
    return atOnce(this.#apply(entries));
  }

  /**
   * Spends about `effort` on removing expired keys from the tree, which changes no result. Returns
   * false if there is nothing more to do before the next apply has ended.
   *
   * @internal
   */
  prune(effort: number): boolean {
    if (this.#isChanging) return false;
    const { versions, implicit } = this.#applier.state;
    const spent = versions.prune(effort, implicit);
    if (spent > 0) this.#view = undefined;
    return spent >= effort;
  }

  query({ key }: KvQuery): KvAnswer {
    const found = currentOf(this.#applier.state, byteStringOf(key));
    if (found === undefined) return undefined;
    return {
      value: byteArrayOf(found.toEntry().value),
      modifiedIndex: found.index,
      revision: found.modRevision,
    };
  }

  commandFlaw(command: Uint8Array): string | undefined {
    if (!isUnsupported(command)) return undefined;
    return `it is not a command of version ${storeFormat} of the key-value store: call the methods of the store`;
  }

  frees(bytes: Uint8Array): boolean {
    const command = decodeStoreCommand(bytes, "views");
    return command.kind === "delete" || (command.kind === "steps" && !command.steps.some(mayGrow));
  }

  /** See `StateMachine`. @internal */
  mayUseReserve(bytes: Uint8Array): boolean {
    return fitsReserve(this.#applier.state, this.budget, bytes);
  }

  /** See `StateMachine`. @internal */
  fitsWhenFull(bytes: Uint8Array, pendingBytes: number): boolean | "wait" {
    return fitsWhenFull(this.#applier.state, this.budget, bytes, pendingBytes);
  }

  /** Whether a leader with this state would refuse `step` if its memory were full. @internal */
  addsMemory(step: Step): boolean {
    return addsMemory(this.#applier.state, this.budget, step);
  }

  digest(): Uint8Array {
    return this.#applier.state.digest();
  }

  /** Asserts the invariants of the state, unless an apply or a restore is in progress. @internal */
  verify(): void {
    if (!this.#isChanging) this.#applier.state.verify();
  }

  *#apply(entries: readonly Entry[]): Work<Uint8Array[]> {
    this.#begin();
    const results: Uint8Array[] = [];
    for (const entry of entries) {
      if (this.#slicer.spend(4 + (entry.data.length >> 8))) yield;
      const result = yield* this.#applier.apply(entry);
      results.push(result);
    }
    this.#appliedIndex = lastOf(entries)?.index ?? this.#appliedIndex;
    this.#settle();
    return results;
  }

  async #restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#begin();
    this.#lastAdmin = this.admin;
    this.#observer.onRestoring();
    // The old state is released first, so that two are in memory only if somebody still reads it.
    const state = new State();
    this.#applier = new Applier(state, this.#slicer, this.#observer);
    await restoreState(state, chunks, this.#slicer);
    for (const some of state.granted.walk({ from: "", to: endOfKeys })) {
      for (const lease of some) this.#observer.onGranted(lease);
      if (this.#slicer.spend(2 * some.length)) await this.#slicer.rest();
    }
    for (const some of state.implicit.from(0)) {
      for (const { number, ttlMs, endsAt } of some) {
        if (endsAt === Infinity) this.#observer.onUndated(number, ttlMs);
      }
      if (this.#slicer.spend(some.length / 8)) await this.#slicer.rest();
    }
    if (state.clock !== undefined) this.#observer.onClock(state.clock);
    this.#lastAdmin = undefined;
    this.#observer.onRevision(state.revision);
    this.#settle();
  }

  #begin(): void {
    this.#isChanging = true;
    this.#isBlank = this.#isRewinding;
    this.#isRewinding = false;
    this.#view = undefined;
  }

  #settle(): void {
    this.#isChanging = false;
    if (this.prunesAtOnce) this.prune(Infinity);
    this.#observer.onSettled();
  }
}

async function* sliced(
  chunks: Iterable<Uint8Array>,
  slicer: TimeSlicer,
): AsyncGenerator<Uint8Array, undefined> {
  for (const chunk of chunks) {
    yield chunk;
    await slicer.rest();
  }
}
