import type { StoreMachine } from "../machine/machine.ts";
import type { ByteString } from "../model/bytes.ts";
import { counterIn } from "../model/counter.ts";
import { endOfKeys } from "../model/keys.ts";
import { type Change, live, type Version } from "../state/version.ts";
import type { View } from "../state/view.ts";
import type { TimeSlicer } from "../tree/work.ts";
import { CounterTable } from "./table.ts";

/** The bounds of a table's size. A slot takes 28 bytes. */
const slotCountMin = 2 ** 14;
const slotCountMax = 2 ** 23;
/** The fractions of its slots between which a table is used, and the most that a new table starts with. */
const loadMin = 1 / 32;
const loadMax = 3 / 4;
const firstLoadMax = 1 / 3;

/** What a publisher needs of its member. */
export interface PublisherParts {
  readonly machine: StoreMachine;
  readonly pace: TimeSlicer;
  /** Waits until the member serves calls, and is not in the middle of an entry. Rejects at a deadline. */
  untilSettled(): Promise<unknown>;
  /** The present state, if the member is settled in that sense. */
  view(): View | undefined;
  /** What to add to a time of the group's clock to get the time of day, if the member knows. */
  wallOffsetMs(): number | undefined;
}

/**
 * Keeps a `CounterTable` of a member's state, once its application has asked for one. The table has every
 * key, so a key that it lacks does not exist. A table that is too small or too large is retired, and so is
 * one whose state is replaced. The application then asks for the next.
 *
 * A store with more than four million keys gets no table.
 */
export class CounterPublisher {
  readonly #parts: PublisherParts;
  #table: CounterTable | undefined;
  /** Invariant: the table has exactly the keys before this one, and `#keyCount` is their number. */
  #end: ByteString = "";
  #keyCount = 0;
  #building: Promise<CounterTable | undefined> | undefined;

  constructor(parts: PublisherParts) {
    this.#parts = parts;
  }

  /** Resolves with a complete table, or with undefined if there can be none now. `seed` varies its hashes. */
  open(seed: number): Promise<CounterTable | undefined> {
    return (this.#building ??= this.#build(seed).finally(() => (this.#building = undefined)));
  }

  onChange({ before, after }: Change): void {
    if (this.#table === undefined || after.key >= this.#end) return;
    if (after.version === 0) this.#delete(after.key);
    else this.#set(after, live(before) === undefined);
  }

  /** Call this for keys that expire without an `onChange`. */
  onExpired(versions: readonly Version[]): void {
    if (this.#table === undefined) return;
    for (const { key } of versions) if (key < this.#end) this.#delete(key);
  }

  /** Call this when the lease of `version` has got its end. */
  onEndSet(version: Version): void {
    if (this.#table !== undefined && version.key < this.#end) this.#set(version, false);
  }

  onSettled(): void {
    const table = this.#table;
    if (table === undefined || this.#end !== endOfKeys) return;
    if (table.slotCount > slotCountMin && this.#keyCount < loadMin * table.slotCount) this.retire();
    else table.publish(this.#parts.machine.revision, this.#parts.wallOffsetMs());
  }

  retire(): void {
    this.#table?.retire();
    this.#table = undefined;
    this.#end = "";
    this.#keyCount = 0;
  }

  /** Entries are applied between the slices of this work, so each slice reads the state anew. */
  async #build(seed: number): Promise<CounterTable | undefined> {
    const parts = this.#parts;
    while (this.#end !== endOfKeys) {
      await parts.pace.rest();
      await parts.untilSettled();
      const view = parts.view();
      if (view === undefined) continue;
      this.#table ??= tableFor(parts.machine.keyCount, seed);
      if (this.#table === undefined) return undefined;
      this.#addSome(view);
      this.onSettled();
    }
    return this.#table;
  }

  #addSome(view: View): void {
    for (const some of view.keys.walk({ from: this.#end, to: endOfKeys })) {
      for (const newest of some) {
        const version = view.versions.at(newest, Infinity);
        if (version !== undefined) this.#set(version, true);
        if (this.#table === undefined) return;
        if (!this.#parts.pace.spend(1)) continue;
        this.#end = `${newest.key}\0`;
        return;
      }
    }
    this.#end = endOfKeys;
  }

  #set(version: Version, isNew: boolean): void {
    const table = this.#table;
    if (table === undefined) return;
    if (isNew && ++this.#keyCount > loadMax * table.slotCount) return this.retire();
    const lease = this.#parts.machine.implicit.get(version.lease);
    const value = lease && counterIn(version.peek());
    table.set(version.key, isNew, value ?? NaN, lease?.endsAt ?? Infinity);
  }

  #delete(key: ByteString): void {
    this.#table?.delete(key);
    this.#keyCount -= 1;
  }
}

function tableFor(keyCount: number, seed: number): CounterTable | undefined {
  if (keyCount > slotCountMax / 2) return undefined;
  let slotCount = slotCountMin;
  while (keyCount > firstLoadMax * slotCount && slotCount < slotCountMax) slotCount *= 2;
  return CounterTable.create(slotCount, seed);
}
