import { RaftError } from "@quorate/core";
import type { Clock } from "@quorate/runtime";
import { type KeyValue, noLease } from "../model/keys.ts";
import { numberOfLease } from "../model/lease-id.ts";
import { keyBytesMax, storedValueBytesMax, storeFormat, valueBytesMax } from "../model/limits.ts";
import { State } from "../state/state.ts";
import { live, plainKey } from "../state/version.ts";
import type { View } from "../state/view.ts";
import { atOnce, TimeSlicer, type Work } from "../tree/work.ts";
import { adminFrom } from "./admin.ts";
import { implicitHeadFrom, implicitLeaseFrom, leaseFrom } from "./lease.ts";
import { entryFrom, malformed, type Reader, readerOf, stringFrom, valueFrom } from "./reader.ts";
import { rankOf, tagMaxOf, tags } from "./snapshot.ts";
import { Writer } from "./writer.ts";

/** No record is longer. With so many bytes at hand, one can be read without asking whether it is complete. */
export const recordBytesMax: number = keyBytesMax + storedValueBytesMax + 128;

/** Fills an empty `state` from a snapshot of any format. Throws `malformed` or `unsupported_version`. */
export async function restoreState(
  state: State,
  chunks: AsyncIterable<Uint8Array>,
  slicer: TimeSlicer,
): Promise<void> {
  const restorer = new Restorer(state, slicer);
  const unread = new Writer();
  for await (const chunk of chunks) {
    if (unread.raw(chunk).length < 2 * recordBytesMax) continue;
    unread.raw(await slicer.run(restorer.take(unread.take(), false)));
  }
  await slicer.run(restorer.take(unread.take(), true));
}

/** Returns a view of the state that a whole snapshot describes. Throws as `restoreState` rejects. */
export function viewOfSnapshot(chunks: readonly Uint8Array[]): View {
  const state = new State();
  const bytes = chunks.reduce((writer, chunk) => writer.raw(chunk), new Writer()).take();
  atOnce(new Restorer(state, new TimeSlicer()).take(bytes, true));
  return state.view();
}

/** Does the work of `viewOfSnapshot` as the chunks arrive, in slices of about 2 ms. */
export async function viewOfChunks(chunks: AsyncIterable<Uint8Array>, clock: Clock): Promise<View> {
  const state = new State();
  await restoreState(state, chunks, new TimeSlicer(2000, clock));
  return state.view();
}

/** Takes the first byte of a snapshot. Throws `malformed` or `unsupported_version`. */
export function formatFrom(reader: Reader): number {
  const format = reader.fixed(1);
  if (format > storeFormat) {
    throw new RaftError(
      "unsupported_version",
      `the snapshot has version ${format}, this program reads version ${storeFormat}; upgrade this node`,
    );
  }
  if (format < 1) throw malformed("its version is 0");
  return format;
}

class Restorer {
  readonly #state: State;
  readonly #slicer: TimeSlicer;
  /** The tag of the last record; undefined before the head. */
  #tag: number | undefined;
  /** The revision of the last change. */
  #revision = 0;
  /** The number of the last implicit lease. */
  #number = 0;

  constructor(state: State, slicer: TimeSlicer) {
    this.#state = state;
    this.#slicer = slicer;
  }

  /** Reads records from `bytes`, and returns what is left. */
  *take(bytes: Uint8Array, isLast: boolean): Work<Uint8Array> {
    const reader = readerOf(bytes, "views");
    try {
      while (this.#tag !== tags.end && (isLast || reader.left >= recordBytesMax)) {
        const { left } = reader;
        if (this.#tag === undefined) this.#head(reader);
        else if (this.#state.format === 1) this.#plainRecord(reader);
        else this.#record(reader, this.#tag);
        if (this.#slicer.spend(4 + ((left - reader.left) >> 8))) yield;
      }
      if (this.#tag === tags.end && reader.left > 0) throw malformed("bytes follow its end");
      if (isLast) yield* this.#checkImplicitLeases();
    } catch (error) {
      if (!(error instanceof RaftError) || error.code !== "malformed") throw error;
      throw malformed(`this is not a snapshot of a key-value store: ${error.reason}`);
    }
    return bytes.subarray(bytes.length - reader.left);
  }

  #head(reader: Reader): void {
    const state = this.#state;
    const format = formatFrom(reader);
    this.#tag = tags.admin;
    state.format = format;
    if (format === 1) return;
    state.revision = reader.number();
    state.compactedRevision = reader.number(state.revision);
    state.grantCount = reader.number();
    state.limits = { countMax: reader.number(), bytesMax: reader.number() };
    this.#revision = state.compactedRevision;
    if (format < 4) return;
    const { lastNumber, droppedCount, clock } = implicitHeadFrom(reader);
    state.implicit.lastNumber = lastNumber;
    state.droppedCount = droppedCount;
    state.clock = clock;
  }

  #plainRecord(reader: Reader): void {
    const keyBytes = reader.fixed(2, keyBytesMax);
    if (keyBytes === 0) {
      this.#end(reader.fixed(8));
      return;
    }
    const valueBytes = reader.fixed(4, valueBytesMax);
    const index = reader.fixed(8);
    if (index === 0) throw malformed("a value was put at index 0");
    this.#key(plainKey(stringFrom(reader, keyBytes), valueFrom(reader, valueBytes), index));
  }

  #record(reader: Reader, lastTag: number): void {
    const tag = reader.number(tagMaxOf(this.#state.format));
    if (rankOf(tag) < rankOf(lastTag)) throw malformed("its records are out of order");
    this.#tag = tag;
    if (tag === tags.end) this.#end(reader.number());
    else if (tag === tags.admin) this.#state.setAdmin(adminFrom(reader));
    else if (tag === tags.lease) this.#lease(reader);
    else if (tag === tags.implicit) this.#implicitLease(reader);
    else if (tag === tags.change) this.#change(entryFrom(reader));
    else {
      const entry = entryFrom(reader);
      const isOld = entry.version > 0 && entry.modRevision < this.#state.compactedRevision;
      if (!isOld) throw malformed("a key belongs into the history");
      this.#key(entry);
    }
  }

  #lease(reader: Reader): void {
    const state = this.#state;
    const lease = leaseFrom(reader, state.format, state.grantCount);
    if (lease.key === noLease || state.leases.get(lease.key)) {
      throw malformed("a lease has no id of its own");
    }
    state.addLease(lease);
  }

  #implicitLease(reader: Reader): void {
    const { implicit, granted } = this.#state;
    const { lastNumber } = implicit;
    const { number, ttlMs, isWindow, endsAt } = implicitLeaseFrom(reader);
    if (number <= this.#number || number > lastNumber) {
      throw malformed("its leases are out of order");
    }
    this.#number = number;
    const id = implicit.add(number, ttlMs, isWindow, endsAt);
    if (granted.get(id) !== undefined) throw malformed("a lease has no id of its own");
    implicit.lastNumber = lastNumber;
  }

  *#checkImplicitLeases(): Work {
    const { implicit, keys } = this.#state;
    for (const some of implicit.from(0)) {
      for (const { key, number } of some) {
        const isOwn = numberOfLease(live(keys.get(key))?.lease ?? noLease) === number;
        if (!isOwn) throw malformed("an implicit lease has no key");
      }
      if (this.#slicer.spend(some.length)) yield;
    }
  }

  #key(entry: KeyValue): void {
    if (this.#state.overwrite(entry.key, entry)) throw malformed("it has the same key twice");
  }

  #change(entry: KeyValue): void {
    const state = this.#state;
    if (entry.modRevision < this.#revision || entry.modRevision > state.revision) {
      throw malformed("its history is out of order");
    }
    this.#revision = entry.modRevision;
    state.change(state.keys.get(entry.key), entry);
  }

  #end(count: number): void {
    const { weight } = this.#state.keys;
    if (count !== weight) throw malformed(`it has ${weight} keys, but claims ${count}`);
    this.#tag = tags.end;
  }
}
