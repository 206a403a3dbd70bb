import {
  type ConfChange,
  emptyConfState,
  encodeConfChange,
  type Entry,
  type LogIndex,
  type Message,
  type NodeId,
  type RaftNode,
  type Ready,
  type Snapshot,
} from "@quorate/core";
import { encodeSnapshot } from "@quorate/wire";
import { writeEntries } from "./entry-code.ts";
import { encodeFlight, type FlightPart } from "./file.ts";
import { encodeImage, writeImage } from "./image-code.ts";
import { codes } from "./input-code.ts";
import { writeMessage } from "./message-code.ts";
import { digestOf } from "./ready-digest.ts";
import { FlightWriter, numberBytesMax, paddedBytes, paddedMax } from "./writer.ts";

/** The largest size of an input that consists only of numbers, with space for an `accept` after it. */
const shortBytesMax = 8 * numberBytesMax;
/** The space that is reserved after every input, so that a Ready and its `accept` are never separated. */
const spareBytes = 2 * numberBytesMax;
/** After how many inputs a state that was too large is tried again. */
const restCountMax = 65_536;

/** A state describes each entry that is not applied yet. With more evicted ones than this, none is made. */
const evictedCountMax = 2 ** 18;

type Recorded = Pick<RaftNode, "image" | "lastIndex" | "appliedIndex" | "evictedIndex">;

/** One half of the ring: a state, and the inputs that followed it. */
interface Half {
  readonly stream: FlightWriter;
  /** The size of the state, in bytes. */
  readonly imageBytes: number;
}

/**
 * Records the recent inputs of a core, in a ring of two halves: when one is full, the other is overwritten.
 * Each half begins with the complete state of the core, so that it can be replayed from there. The ring is
 * therefore always at least half full, once there have been enough inputs.
 *
 *     ┌ state ─ inputs ──────────────┐ ┌ state ─ inputs ──► ┐
 *
 * An input is recorded before the core gets it, so that the last one is there whatever happens. Recording it
 * allocates no memory. If a state takes more than half of its half, or an input needs more space than there
 * is, nothing is recorded until that has passed.
 */
export class FlightRecorder {
  readonly #node: Recorded;
  readonly #halfBytes: number;
  /** How many of the latest entries a state describes one by one. */
  readonly #tailCount: number;
  #current: Half | undefined;
  #previous: Half | undefined;
  /**
   * Where the description of the log begins. It only moves forward, so that nothing has to be described
   * twice.
   */
  #from: LogIndex = 1;
  /** How many inputs to skip before writing a state again. */
  #restCount = 0;
  /** Whether a Ready was handed out but not accepted yet: a state would not include it. */
  #isOffered = false;
  /** The latest input, if it consists of commands: where it ends, their length, and their number. */
  #runEnd = -1;
  #runLength = 0;
  #runCount = 0;

  /** Records the inputs of `node`, using `bytes` of memory in total. */
  constructor(node: Recorded, bytes: number) {
    this.#node = node;
    this.#halfBytes = Math.floor(bytes / 2);
    this.#tailCount = Math.ceil(this.#halfBytes / 32);
  }

  /**
   * Of entries before this one, only the terms are recorded. The lengths of those that are sent must be
   * recorded separately.
   */
  get from(): LogIndex {
    return this.#from;
  }

  plain(code: number): void {
    this.#writerForInput()?.number(code);
  }

  numbered(code: number, value: number): void {
    const stream = this.#writerForInput();
    stream?.number(code);
    stream?.number(value);
  }

  /** Records a command of `length` bytes. Consecutive commands of equal length form one input. */
  propose(length: number): void {
    const stream = this.#writerForInput();
    if (stream === undefined) return;
    if (
      stream.offset === this.#runEnd &&
      this.#runLength === length &&
      this.#runCount < paddedMax
    ) {
      this.#runCount += 1;
    } else {
      stream.number(codes.propose);
      stream.number(length);
      stream.offset += paddedBytes;
      this.#runEnd = stream.offset;
      this.#runLength = length;
      this.#runCount = 1;
    }
    stream.padded(this.#runEnd - paddedBytes, this.#runCount);
  }

  step(message: Message): void {
    this.#long(writeStep, message);
  }

  proposeChange(change: ConfChange): void {
    this.#long(writeChange, change);
  }

  reportSnapshot(peer: NodeId, ok: boolean): void {
    const stream = this.#writerForInput();
    stream?.number(codes.reportSnapshot);
    stream?.number(peer);
    stream?.flag(ok);
  }

  compact(snapshot: Snapshot, index: LogIndex): void {
    this.#long(writeCompact, { snapshot, index });
  }

  ready(): void {
    this.plain(codes.ready);
    this.#isOffered = true;
  }

  /** Records that `ready` is about to be accepted. */
  accept(ready: Ready): void {
    const stream = this.#current?.stream;
    stream?.number(codes.accept);
    stream?.word(digestOf(ready));
    if (stream?.fits === false) this.#lose(0);
  }

  /** The latest Ready was accepted. */
  accepted(): void {
    this.#isOffered = false;
  }

  /** Records the lengths of `entries`, which an image leaves out. */
  lengths(entries: readonly Entry[]): void {
    this.#long(writeLengths, entries);
  }

  /**
   * Everything that was recorded, as a file: see FORMAT.md. It ends with the current state of the core or,
   * if the core has failed, with a description of the failure, since its state can then no longer be
   * written.
   */
  dump(failure: string | undefined): Uint8Array {
    if (this.#current === undefined && failure === undefined) {
      this.#restCount = 0;
      this.#turn();
    }
    const parts = [this.#previous, this.#current].flatMap((half) =>
      half === undefined ? [] : [partOf(half)],
    );
    if (failure !== undefined) return encodeFlight({ parts, end: undefined, failure });
    // Nothing was recorded then, so no replay looks at the end.
    if (this.#hasTooManyEvicted) return encodeFlight({ parts, end: new Uint8Array(0), failure });
    const end = encodeImage(this.#node.image(this.#from), this.#halfBytes);
    return encodeFlight({ parts, end, failure });
  }

  get #hasTooManyEvicted(): boolean {
    return this.#node.evictedIndex - this.#node.appliedIndex > evictedCountMax;
  }

  /** Where the next short input goes; undefined if nothing is being recorded at present. */
  #writerForInput(): FlightWriter | undefined {
    const stream = this.#current?.stream;
    if (stream !== undefined && stream.offset + shortBytesMax <= this.#halfBytes) return stream;
    return this.#turn();
  }

  /** Records an input whose size is known only once it is written. */
  #long<T>(write: (stream: FlightWriter, value: T) => void, value: T): void {
    let stream = this.#writerForInput();
    for (let attempt = 1; stream !== undefined; attempt++) {
      const start = stream.offset;
      write(stream, value);
      if (stream.offset + spareBytes <= this.#halfBytes) return;
      stream.offset = start;
      stream = attempt === 1 ? this.#turn() : this.#lose(0);
    }
  }

  /** Starts a half again, with the current state of the core. */
  #turn(): FlightWriter | undefined {
    if (this.#restCount > 0) {
      this.#restCount -= 1;
      return undefined;
    }
    if (this.#isOffered) return this.#lose(0);
    if (this.#hasTooManyEvicted) return this.#lose(0);
    const buffer = this.#previous?.stream.bytes ?? new Uint8Array(this.#halfBytes);
    const stream = new FlightWriter(buffer);
    const image = this.#node.image(
      Math.max(this.#from, this.#node.lastIndex - this.#tailCount + 1),
    );
    this.#from = image.log.from;
    writeImage(stream, image);
    if (stream.offset * 2 > this.#halfBytes) return this.#lose(restCountMax);
    this.#previous = this.#current;
    this.#current = { stream, imageBytes: stream.offset };
    this.#runEnd = -1;
    return stream;
  }

  /** Records nothing for `restCount` inputs. */
  #lose(restCount: number): undefined {
    this.#previous = undefined;
    this.#current = undefined;
    this.#restCount = restCount;
  }
}

function partOf({ stream, imageBytes }: Half): FlightPart {
  return {
    image: stream.bytes.subarray(0, imageBytes),
    inputs: stream.bytes.subarray(imageBytes, stream.offset),
  };
}

function writeStep(stream: FlightWriter, message: Message): void {
  stream.number(codes.step);
  writeMessage(stream, message);
}

function writeChange(stream: FlightWriter, change: ConfChange): void {
  stream.number(codes.proposeChange);
  // The resulting configuration is left for the core to work out.
  stream.prefixed(encodeConfChange(change, emptyConfState));
}

function writeCompact(
  stream: FlightWriter,
  { snapshot, index }: { readonly snapshot: Snapshot; readonly index: LogIndex },
): void {
  stream.number(codes.compact);
  stream.prefixed(encodeSnapshot(snapshot));
  stream.number(index);
}

function writeLengths(stream: FlightWriter, entries: readonly Entry[]): void {
  stream.number(codes.lengths);
  stream.number(entries[0]?.index ?? 0);
  writeEntries(stream, entries, Number.MAX_SAFE_INTEGER);
}
