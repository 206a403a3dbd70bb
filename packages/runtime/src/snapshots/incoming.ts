import { assert, RaftError } from "@quorate/core";
import type { SnapshotMetadata, SnapshotWriter, StoredSnapshot } from "@quorate/wal";
import type { SnapshotChunk } from "@quorate/wire";

/** Where the content of an incoming snapshot goes. */
export type IncomingWriter = Omit<SnapshotWriter, "written">;

/** What an incoming snapshot works with. After `discard`, none of this is called any more. */
export interface IncomingSnapshotDeps {
  /** How many bytes may wait for the disk; a single chunk always may. */
  readonly windowBytes: number;
  /** The incoming snapshot can accept chunks. */
  onOpened(): void;
  /** `receivedBytes` has increased. */
  onWritten(): void;
  /** The snapshot is complete, verified, and durable. */
  onStored(stored: StoredSnapshot): void;
  /**
   * The snapshot cannot be received. The error is `corrupt` if the data is not what was announced.
   * What was written has been removed.
   */
  onFailed(error: unknown): void;
  /** Runs `work` as a separate event. */
  resume(work: () => void): void;
}

type Phase =
  /** The file is being created. */
  | "opening"
  | "receiving"
  /** Everything has arrived, and is being verified and made durable. */
  | "ending"
  | "over";

/** How many chunks may wait for one that they have overtaken. */
const earlyCountMax = 256;

/**
 * A snapshot on its way from another node to the disk. Writes the chunks in order, without gaps, and each
 * byte only once. It does not matter who sends them, or how often the connection breaks.
 */
export class IncomingSnapshot {
  readonly metadata: SnapshotMetadata;
  /** The expected length of the content; 0 if unknown. */
  readonly #bytes: number;
  readonly #deps: IncomingSnapshotDeps;
  #phase: Phase = "opening";
  #writer: IncomingWriter | undefined;
  /** How much is on the disk, and how much was accepted. */
  #receivedBytes = 0;
  #takenBytes = 0;
  /** Chunks after a gap, by ascending offset. They lie within the window, and do not overlap. */
  readonly #early: SnapshotChunk[] = [];
  readonly #opening: Promise<void>;
  #isDiscarded = false;

  /** Starts at once. */
  constructor(
    store: { create(metadata: SnapshotMetadata): Promise<IncomingWriter> },
    metadata: SnapshotMetadata,
    bytes: number,
    deps: IncomingSnapshotDeps,
  ) {
    this.metadata = metadata;
    this.#bytes = bytes;
    this.#deps = deps;
    this.#opening = store.create(metadata).then(
      (writer) => {
        this.#writer = writer;
        deps.resume(() => this.#onOpened());
      },
      (error: unknown) => deps.resume(() => this.#fail(error)),
    );
  }

  /** How much of the content has been written, in bytes from the start. */
  get receivedBytes(): number {
    return this.#receivedBytes;
  }

  /** Whether chunks can be accepted, or all have been. */
  get isOpen(): boolean {
    return this.#phase !== "opening";
  }

  /** Whether everything has arrived, so that nothing more is needed from the sender. */
  get isEnding(): boolean {
    return this.#phase === "ending";
  }

  /** Accepts a chunk. Ignores what it already has, and chunks beyond the window. */
  take(chunk: SnapshotChunk): void {
    if (this.#phase !== "receiving") return;
    if (chunk.offset > this.#takenBytes) {
      this.#keep(chunk);
      return;
    }
    this.#write(chunk);
    for (let next = this.#early[0]; next !== undefined; next = this.#early[0]) {
      if (next.offset > this.#takenBytes) break;
      this.#early.shift();
      this.#write(next);
    }
  }

  /** Keeps a chunk until the gap before it is filled: its sender would repeat it only after a silence. */
  #keep(chunk: SnapshotChunk): void {
    const early = this.#early;
    const isBeyond = endOf(chunk) > this.#receivedBytes + this.#deps.windowBytes;
    if (isBeyond || early.length >= earlyCountMax) return;
    if (early.some((kept) => kept.offset < endOf(chunk) && chunk.offset < endOf(kept))) return;
    const place = early.findLastIndex((kept) => kept.offset <= chunk.offset) + 1;
    // Copied: the data is part of a frame, which would otherwise be kept in memory.
    early.splice(place, 0, { ...chunk, data: new Uint8Array(chunk.data) });
  }

  #write(chunk: SnapshotChunk): void {
    const writer = this.#writer;
    if (this.#phase !== "receiving") return;
    assert(writer !== undefined, "chunks are taken only once the file is open");
    const known = this.#takenBytes - chunk.offset;
    assert(known >= 0, "a snapshot is written without gaps");
    if (known > chunk.data.length) return;
    const data = known === 0 ? chunk.data : chunk.data.subarray(known);
    const waiting = this.#takenBytes - this.#receivedBytes;
    if (waiting > 0 && waiting + data.length > this.#deps.windowBytes) return;
    this.#takenBytes += data.length;
    const isWrong = chunk.last
      ? this.#bytes !== 0 && this.#takenBytes !== this.#bytes
      : this.#bytes !== 0 && this.#takenBytes > this.#bytes;
    if (isWrong) {
      this.#refuse(`a snapshot of ${this.#bytes} bytes has ${this.#takenBytes}`);
      return;
    }
    if (chunk.last) this.#phase = "ending";
    writer.write(data).then(
      () => this.#deps.resume(() => this.#onWritten(writer, data.length, chunk)),
      (error: unknown) => this.#deps.resume(() => this.#fail(error)),
    );
  }

  /** Gives up, and removes what was written. If it is already being made durable, that finishes first. */
  async discard(): Promise<void> {
    this.#isDiscarded = true;
    this.#phase = "over";
    await this.#remove();
  }

  #onOpened(): void {
    if (this.#phase === "over") return;
    assert(this.#phase === "opening", "the file is opened once");
    this.#phase = "receiving";
    this.#deps.onOpened();
  }

  #onWritten(writer: IncomingWriter, bytes: number, chunk: SnapshotChunk): void {
    if (this.#phase === "over") return;
    this.#receivedBytes += bytes;
    assert(this.#receivedBytes <= this.#takenBytes, "what is written was taken");
    this.#deps.onWritten();
    if (!chunk.last || this.#phase !== "ending") return;
    if (writer.checksum !== chunk.checksum) {
      this.#refuse("a snapshot does not match its checksum");
      return;
    }
    writer.commit().then(
      (stored) => this.#deps.resume(() => this.#onStored(stored)),
      (error: unknown) => this.#deps.resume(() => this.#fail(error)),
    );
  }

  #onStored(stored: StoredSnapshot): void {
    if (this.#phase === "over") return;
    assert(this.#phase === "ending", "a snapshot is stored only after its last chunk");
    assert(this.#receivedBytes === this.#takenBytes, "a stored snapshot has all that was taken");
    this.#phase = "over";
    this.#deps.onStored(stored);
  }

  /** The content is not what was announced. It is removed before anybody is told. */
  #refuse(detail: string): void {
    this.#phase = "over";
    const tell = (error: unknown): void =>
      this.#deps.resume(() => {
        if (!this.#isDiscarded) this.#deps.onFailed(error);
      });
    const refusal = new RaftError("corrupt", detail);
    this.#remove().then(() => tell(refusal), tell);
  }

  #fail(error: unknown): void {
    if (this.#phase === "over") return;
    this.#phase = "over";
    this.#deps.onFailed(error);
  }

  async #remove(): Promise<void> {
    await this.#opening;
    await this.#writer?.abort();
  }
}

function endOf({ offset, data }: SnapshotChunk): number {
  return offset + data.length;
}
