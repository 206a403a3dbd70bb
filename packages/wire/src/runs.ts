import { at, type Entry, lastOf, type LogIndex, none, type Term } from "@quorate/core";
import { commandBytes, writeCommandHead } from "./entry.ts";
import { allocateOwn } from "./own-buffers.ts";
import { prefixedBytes, withItem, writeRaw } from "./protobuf.ts";

/**
 * Successive entries with their records, which lie one after the other in a buffer. A *record* is an entry as
 * a field of a message: its tag, its length and its bytes. The log holds the same.
 */
class Run {
  readonly buffer: ArrayBufferLike;
  readonly firstIndex: LogIndex;
  /** The data of each entry: the very view that it has, and no other entry. */
  readonly data: Uint8Array[];
  /** Where the first record begins in the buffer, and where the last one ends. */
  readonly start: number;
  end: number;

  constructor(
    firstIndex: LogIndex,
    data: Uint8Array[],
    buffer: ArrayBufferLike,
    start: number,
    end: number,
  ) {
    this.buffer = buffer;
    this.firstIndex = firstIndex;
    this.data = data;
    this.start = start;
    this.end = end;
  }

  /** Whether the entry at `index`, whose record begins at `start` of the buffer, may be added. */
  isNext(index: LogIndex, start: number): boolean {
    return index === this.firstIndex + this.data.length && start === this.end;
  }

  /** Where the first `count` records end in the buffer. Each record ends with the data of its entry. */
  offsetAfter(count: number): number {
    if (count === 0) return this.start;
    if (count === this.data.length) return this.end;
    const { byteOffset, length } = at(this.data, count - 1);
    return byteOffset + length;
  }
}

/** Up to how many runs are kept, and up to how many bytes of memory they may hold on to. */
const runCountMax = 1024;
const heldBytesMax = 32 * 1024 * 1024;

/**
 * The records of recent entries, as they were proposed or received. So an entry is encoded once, and the same
 * bytes go to every follower and to every log. This is only a cache: what it lacks is encoded again.
 *
 * Each entry still has two objects, since the state machine asks for them on every replica.
 */
export class Runs {
  #runs: Run[] = [];
  #heldBytes = 0;

  /**
   * Notes that the record of the entry at `index`, which ends with `data`, is from `start` to `end` of `buffer`.
   * Neither may change any more.
   */
  add(
    index: LogIndex,
    data: Uint8Array,
    buffer: ArrayBufferLike,
    start: number,
    end: number,
  ): void {
    const last = lastOf(this.#runs);
    if (last?.buffer === buffer && last.isNext(index, start)) {
      last.data.push(data);
      last.end = end;
    } else this.#keep(new Run(index, [data], buffer, start, end));
  }

  /** Like `add`, for one or more `entries` whose records lie one after the other. */
  addAll(entries: readonly Entry[], buffer: ArrayBufferLike, start: number, end: number): void {
    this.#keep(new Run(at(entries, 0).index, dataOf(entries), buffer, start, end));
  }

  #keep(run: Run): void {
    if (this.#runs.length >= runCountMax || this.#heldBytes >= heldBytesMax) return;
    const last = lastOf(this.#runs);
    if (last?.buffer !== run.buffer) this.#heldBytes += run.buffer.byteLength;
    // Mostly there is only one run, and the first `push` to an empty array allocates seventeen slots.
    if (last === undefined) this.#runs = [run];
    else this.#runs.push(run);
  }

  /** The records of `entries`, in chunks; undefined unless there are any, and all are known. */
  recordsOf(entries: readonly Entry[]): Uint8Array[] | undefined {
    let chunks: Uint8Array[] | undefined;
    let done = 0;
    for (let place = 0; place < this.#runs.length && done < entries.length; place++) {
      const run = at(this.#runs, place);
      const first = at(entries, done).index - run.firstIndex;
      const count = first < 0 ? 0 : countAlike(entries, done, run.data, first);
      if (count === 0) continue;
      const start = run.offsetAfter(first);
      const length = run.offsetAfter(first + count) - start;
      chunks = withItem(chunks, new Uint8Array(run.buffer, start, length));
      done += count;
    }
    return done === entries.length ? chunks : undefined;
  }

  /** Lets go of all records. */
  forget(): void {
    if (this.#runs.length > 0) this.#runs = [];
    this.#heldBytes = 0;
  }
}

function dataOf(entries: readonly Entry[]): Uint8Array[] {
  // oxlint-disable-next-line unicorn/no-new-array -- an array that grows is copied again and again
  const data = new Array<Uint8Array>(entries.length);
  for (let place = 0; place < entries.length; place++) data[place] = at(entries, place).data;
  return data;
}

/** How many of `entries`, from `from` on, have the `data` from `first` on. */
function countAlike(
  entries: readonly Entry[],
  from: number,
  data: readonly Uint8Array[],
  first: number,
): number {
  const most = Math.min(entries.length - from, data.length - first);
  let count = 0;
  while (count < most && entries[from + count]?.data === data[first + count]) count++;
  return count;
}

/** Space for the longest head of a record. */
const head = new Uint8Array(48);

/**
 * The records of `entries`, in chunks, if the data of each still lies in its record: as it was proposed,
 * received, or read from the log. So entries that `Runs` has forgotten are sent without a copy, too.
 */
export function recordsAround(entries: readonly Entry[]): Uint8Array[] | undefined {
  const chunks: Uint8Array[] = [];
  let bytes: Uint8Array = nothing;
  let { buffer } = bytes;
  let start = 0;
  let end = 0;
  for (const { kind, term, index, data, encoded } of entries) {
    if (kind !== "command" || encoded !== undefined) return undefined;
    const headBytes = writeCommandHead(head, 0, term, index, data.length);
    const from = data.byteOffset - headBytes;
    if (from !== end || data.buffer !== buffer) {
      if (end > start) chunks.push(bytes.subarray(start, end));
      buffer = data.buffer;
      bytes = new Uint8Array(buffer);
      start = from;
    }
    if (from < 0) return undefined;
    for (let i = 0; i < headBytes; i++) if (bytes[from + i] !== head[i]) return undefined;
    end = from + headBytes + data.length;
  }
  chunks.push(bytes.subarray(start, end));
  return chunks;
}

/** The least and the most bytes that records share a buffer of. Each is twice as long as the one before. */
const sharedBytesMin = 256;
const sharedBytesMax = 64 * 1024;
/** Records of up to this many bytes share a buffer. */
const recordBytesMax = sharedBytesMax / 8 + 64;

const nothing = new Uint8Array(0);

/** Takes a buffer, and the number of commands in it. */
type BufferListener = (buffer: ArrayBufferLike, count: number) => void;

/**
 * Copies commands, since the originals belong to their callers, straight into the records of the entries that
 * they are about to become. Short ones share a buffer: one for each would take more memory than the command,
 * and they are all needed for about the same time.
 */
export class RunWriter {
  readonly #runs: Runs;
  readonly #onDone: BufferListener | undefined;
  #shared: Uint8Array = nothing;
  #sharedBuffer: ArrayBufferLike = nothing.buffer;
  #usedBytes = 0;
  /** How many copies the shared buffer has, and how many of them have become their entries. */
  #copyCount = 0;
  #appendedCount = 0;
  /** The latest copy, the entry that it was made for, and where its record is. */
  #data: Uint8Array = nothing;
  #term: Term = none;
  #index: LogIndex = none;
  #buffer: ArrayBufferLike = nothing.buffer;
  #start = 0;
  #end = 0;

  /** `onDone` gets each buffer that takes no further copy, if all its copies have become their entries. */
  constructor(runs: Runs, onDone?: BufferListener) {
    this.#onDone = onDone;
    this.#runs = runs;
  }

  /** A copy of `command`, which is expected to become the entry at `index`. Throws if it cannot be read. */
  copy(command: Uint8Array, term: Term, index: LogIndex): Uint8Array {
    const { length } = command;
    const entryBytes = commandBytes(term, index, length);
    const recordBytes = 1 + prefixedBytes(entryBytes);
    const isShared = recordBytes <= recordBytesMax;
    if (isShared && this.#usedBytes + recordBytes > this.#shared.length) this.#renew(recordBytes);
    const bytes = isShared ? this.#shared : allocateOwn(recordBytes);
    const start = isShared ? this.#usedBytes : 0;
    const dataStart = writeCommandHead(bytes, start, term, index, length, entryBytes);
    // An array whose memory was given away is empty, and only `set` tells it from one that always was.
    if (length === 0) bytes.set(command, dataStart);
    this.#end = writeRaw(bytes, dataStart, command);
    if (isShared) {
      this.#usedBytes = this.#end;
      this.#copyCount += 1;
    }
    this.#buffer = isShared ? this.#sharedBuffer : bytes.buffer;
    this.#start = start;
    this.#term = term;
    this.#index = index;
    this.#data = new Uint8Array(this.#buffer, dataStart, length);
    return this.#data;
  }

  /** `data` has become the entry at `index`. It joins the runs if it is the latest copy, as expected. */
  onAppended(data: Uint8Array, term: Term, index: LogIndex): void {
    if (data !== this.#data || term !== this.#term || index !== this.#index) return;
    this.#runs.add(index, data, this.#buffer, this.#start, this.#end);
    if (this.#buffer === this.#sharedBuffer) this.#appendedCount += 1;
    else this.#onDone?.(this.#buffer, 1);
    this.#data = nothing;
    this.#buffer = this.#sharedBuffer;
  }

  #renew(recordBytes: number): void {
    const count = this.#copyCount;
    if (count > 0 && count === this.#appendedCount) this.#onDone?.(this.#sharedBuffer, count);
    this.#copyCount = this.#appendedCount = 0;
    const wanted = Math.max(sharedBytesMin, 2 * this.#shared.length, recordBytes);
    this.#shared = allocateOwn(Math.min(wanted, sharedBytesMax));
    this.#sharedBuffer = this.#shared.buffer;
    this.#usedBytes = 0;
  }
}
