import {
  assert,
  at,
  type Entry,
  entryBytes,
  type EntryId,
  type HardState,
  type Message,
  none,
  RaftError,
  type Ready,
  sliceOf,
  totalEntryBytes,
} from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import type { Timer } from "../api/ports.ts";

type UsedComponents = ComponentsWith<"disk" | "fileWatch" | "instrumentation">;

/** Readys that become durable together. */
interface Batch {
  /** The number of the last one. It is `none` while a batch of `writeEmpty` has no Ready. */
  number: number;
  /** The entry after which the log starts again, if it does. */
  reset: EntryId | undefined;
  /** Without gaps; entries that were overwritten before they were written are left out. */
  entries: Entry[];
  messages: Message[];
  bytes: number;
  /** The hard state that is written with them. It is chosen when the write begins. */
  hardState: HardState | undefined;
}

/**
 * How many messages may wait for the disk; any more are dropped, as a network might do. The entries that
 * they answer are limited in bytes; this limits what accumulates while a disk is full for hours.
 */
export const heldMessageCountMax = 65_536;

/**
 * Makes Readys durable, in order. There is one write and one sync at a time, and everything that arrives
 * meanwhile is combined in the next one (group commit).
 *
 *     accept ──► queued ──flush──► writing ──synced──► onPersisted
 *                   ▲                 │
 *                   └──── disk full ──┘
 *
 * A Ready with nothing to sync waits only for earlier ones: it joins the queued batch, or the one being
 * written, or is done at once if there is neither. A commit index alone causes no write, but is included in
 * the next one; losing it costs nothing, since the leader sends it again.
 */
export class DiskQueue {
  readonly #components: UsedComponents;
  #queued: Batch | undefined;
  #writing: Batch | undefined;
  /** The latest hard state that has not been part of a write yet. */
  #hardState: HardState | undefined;
  /** Settles when the current write is over; never rejects. */
  #inFlight: Promise<void> = Promise.resolve();
  #full = false;
  #isEmptyNext = false;
  #retry: Timer | undefined;
  #stopped = false;
  readonly #written = (): void => this.#onWritten();
  readonly #afterWrite = (): void => {
    // Until the log is mended, no start could read this write.
    const mending = this.#components.fileWatch?.mending;
    if (mending === undefined) this.#components.loop.resumeAtOnce(this.#written);
    else void mending.then(this.#afterWrite);
  };
  readonly #afterRefusal = (error: unknown): void => {
    this.#components.loop.resumeAtOnce(() => this.#onRefused(error));
  };

  constructor(components: UsedComponents) {
    this.#components = components;
  }

  /** Bytes of entries that are not durable yet. */
  get unpersistedBytes(): number {
    return (this.#queued?.bytes ?? 0) + (this.#writing?.bytes ?? 0);
  }

  /** Whether something waits whose write has not begun. */
  get hasQueued(): boolean {
    return this.#queued !== undefined;
  }

  /** Accepts a Ready, in order. Nothing is written before `flush`. */
  accept(ready: Ready): void {
    assert(ready.snapshot === undefined || ready.mustSync, "I14: a snapshot waits for a write");
    if (ready.hardState !== undefined) this.#hardState = ready.hardState;
    if (ready.entries.length > 0 || ready.mustSync) {
      this.#queued ??= newBatch(ready.number);
      addWork(this.#queued, ready.snapshot, ready.entries);
    }
    const batch = this.#queued ?? this.#writing;
    if (batch === undefined) {
      this.#components.loop.onPersisted(ready.number, ready.messagesAfterPersist);
      return;
    }
    assert(ready.number >= batch.number, "Readys arrive in order");
    batch.number = ready.number;
    hold(batch, ready.messagesAfterPersist);
  }

  /** Starts to write what is queued, unless a write is in progress or the disk is full. */
  flush(): void {
    if (this.#stopped || this.#full || this.#writing !== undefined) return;
    if (this.#isEmptyNext) this.#begin(newBatch(none), undefined);
    else this.#write();
    this.#isEmptyNext = false;
  }

  /** Gives the log an append without content, unless another one is due. */
  writeEmpty(): void {
    if (this.#stopped || this.#queued !== undefined || this.#writing !== undefined) return;
    this.#begin(newBatch(none), undefined);
  }

  /** Lets an append without content follow the current write, ahead of what is queued. */
  writeEmptyNext(): void {
    this.#isEmptyNext = true;
  }

  /** Writes nothing more. Resolves when the current write, if any, is over. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#retry?.cancel();
    await this.#inFlight;
  }

  #write(): void {
    const batch = this.#queued;
    if (batch === undefined) return;
    const hardState = this.#hardState;
    this.#queued = undefined;
    this.#hardState = undefined;
    this.#begin(batch, hardState);
  }

  #begin(batch: Batch, hardState: HardState | undefined): void {
    assert(this.#writing === undefined, "there is one write at a time");
    assert(!this.#stopped, "a queue that has stopped writes nothing");
    assert(isGapless(batch), "I3: a write leaves no gap in the log");
    this.#writing = batch;
    batch.hardState = hardState;
    const { entries, reset } = batch;
    const { runs, disk, instrumentation } = this.#components;
    const append = { entries, hardState, reset, records: runs.recordsOf(entries) };
    const write = disk.guard.append(append);
    this.#inFlight = (instrumentation?.persist(append, write) ?? write).then(
      this.#afterWrite,
      this.#afterRefusal,
    );
  }

  #onWritten(): void {
    if (this.#stopped) return;
    const batch = this.#writing;
    assert(batch !== undefined, "a write that ends was begun");
    assert(
      batch.number < (this.#queued?.number ?? Infinity),
      "I10: Readys become durable in order",
    );
    this.#writing = undefined;
    this.#full = false;
    this.#components.fileWatch?.schedule();
    if (batch.number === none) this.#components.loop.wake();
    else this.#components.loop.onPersisted(batch.number, batch.messages);
  }

  #onRefused(error: unknown): void {
    if (this.#stopped) return;
    if (!(error instanceof RaftError) || error.code !== "disk_full") {
      this.#stopped = true;
      this.#components.loop.onStorageFailed(error);
      return;
    }
    const batch = this.#writing;
    assert(batch !== undefined, "a write that is refused was begun");
    // The refused batch is queued again, in front of whatever has arrived meanwhile.
    const later = this.#queued;
    if (later !== undefined) {
      assert(later.number > batch.number, "a refused batch is older than the queued one");
      addWork(batch, later.reset, later.entries);
      batch.number = later.number;
      hold(batch, later.messages);
    }
    this.#writing = undefined;
    this.#queued = batch;
    this.#hardState ??= batch.hardState;
    this.#retry = this.#components.clock.setTimer(this.#components.options.diskFullRetryMs, () =>
      this.#components.loop.resumeAtOnce(() => this.#tryAgain()),
    );
    this.#full = true;
  }

  #tryAgain(): void {
    if (this.#stopped) return;
    assert(this.#full && this.#queued !== undefined, "a refused batch waits for its retry");
    this.#write();
  }
}

function newBatch(number: number): Batch {
  return { number, reset: undefined, entries: [], messages: [], bytes: 0, hardState: undefined };
}

/** Whether the entries of a batch are successive, and follow its `reset` if it has one. */
function isGapless({ entries, reset }: Batch): boolean {
  if (entries.length === 0) return true;
  const before = reset?.index ?? at(entries, 0).index - 1;
  return at(entries, entries.length - 1).index === before + entries.length;
}

/** Adds work to the next write. If the log starts again, earlier entries are no longer written. */
function addWork(batch: Batch, reset: EntryId | undefined, entries: readonly Entry[]): void {
  if (reset !== undefined) {
    batch.reset = { term: reset.term, index: reset.index };
    batch.entries.length = 0;
    batch.bytes = 0;
  }
  appendEntries(batch, entries);
}

/**
 * Appends `entries` to the batch. Where they overlap, they replace the old entries and everything after them
 * (§5.3).
 */
function appendEntries(batch: Batch, entries: readonly Entry[]): void {
  if (entries.length === 0) return;
  const first = batch.entries[0];
  if (first !== undefined) {
    const kept = Math.max(0, at(entries, 0).index - first.index);
    assert(kept <= batch.entries.length, "entries leave no hole");
    for (let offset = kept; offset < batch.entries.length; offset++) {
      batch.bytes -= entryBytes(at(batch.entries, offset));
    }
    batch.entries.length = kept;
  }
  batch.entries = joined(batch.entries, entries);
  batch.bytes += totalEntryBytes(entries);
}

function hold(batch: Batch, messages: readonly Message[]): void {
  if (messages.length === 0) return;
  const freeCount = heldMessageCountMax - batch.messages.length;
  const held = freeCount >= messages.length ? messages : messages.slice(0, freeCount);
  batch.messages = joined(batch.messages, held);
}

/** Returns `list` with `more` added. For an empty list it copies `more`, since `push` over-allocates. */
function joined<T>(list: T[], more: readonly T[]): T[] {
  if (list.length === 0) return sliceOf(more);
  for (const item of more) list.push(item);
  return list;
}
