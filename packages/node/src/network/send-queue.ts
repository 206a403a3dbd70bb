import type { Writable } from "node:stream";
import { bytesOf, ChunkQueue } from "@quorate/wire";

/**
 * How much to hand to the kernel at a time, in bytes. Small enough that a slow link shows progress, and large
 * enough for a frame with 256 KiB of entries or of a snapshot.
 */
const batchBytesMax = 272 * 1024;
/**
 * Chunks smaller than this on average are joined: copying them costs less than a system call with many
 * parts. Larger copies also cost full garbage collections, which V8 starts after a few MiB of new buffers.
 */
const joinChunkBytesMax = 4_096;

const nothing = Buffer.alloc(0);

/** `urgent` frames only wait for their turn; `bulk` frames wait until there are no urgent ones. */
export type Lane = "urgent" | "bulk";

/** How many bytes may wait in each lane. */
export type LaneLimits = Readonly<Record<Lane, number>>;

/** How to send what waits. */
export interface SendRate {
  /**
   * How much to hand to the kernel at a time, in bytes. The next slice then waits until the other side has
   * confirmed this one, so that no packet is larger.
   *
   * @default as much as shows progress on a slow link, without waiting for the other side
   */
  readonly pieceBytesMax?: number | undefined;
}

interface BulkFrame {
  readonly chunks: readonly Uint8Array[];
  readonly onSent: (() => void) | undefined;
}

/** The queues of this thread whose sockets have not closed. */
const openQueues = new Set<SendQueue>();

/**
 * Frames that wait to be sent on one connection, limited in bytes. Frames that are pushed in the same
 * iteration of the event loop are sent in one write. A bulk frame starts only when no urgent frame waits, so
 * an urgent frame waits for at most one bulk frame. Each lane keeps its order.
 */
export class SendQueue {
  readonly #socket: Writable;
  readonly #limits: LaneLimits;
  readonly #urgent = new ChunkQueue();
  /** The callbacks of urgent frames, each due when `#urgentTakenBytes` reaches its `endBytes`. */
  readonly #urgentEnds: { readonly endBytes: number; readonly onSent: () => void }[] = [];
  #urgentTakenBytes = 0;
  /** Bulk frames that have not been started. */
  readonly #bulk: BulkFrame[] = [];
  /** The rest of the bulk frame that was started. It goes first, since other frames must not interrupt it. */
  readonly #begun = new ChunkQueue();
  #onBegunSent: (() => void) | undefined;
  readonly #waiting: Record<Lane, number> = { urgent: 0, bulk: 0 };
  readonly #pieceBytesMax: number | undefined;
  #takenBytes = 0;
  #confirmedBytes = 0;
  /** Whether a write is in progress, or scheduled, or waits until the one before it is confirmed. */
  #busy = false;
  #isEnding = false;
  /** The bytes of each lane in the write that is in progress. */
  readonly #writing: Record<Lane, number> = { urgent: 0, bulk: 0 };
  /** The chunks of that write. */
  #batch: readonly Uint8Array[] | undefined;
  /** Whether the kernel accepted the last write at once. With TLS it never does. */
  #isSwift = false;

  constructor(socket: Writable, limits: LaneLimits, { pieceBytesMax }: SendRate = {}) {
    this.#socket = socket;
    this.#limits = limits;
    this.#pieceBytesMax = pieceBytesMax;
    openQueues.add(this);
    socket.once("close", () => openQueues.delete(this));
  }

  /** The buffers from which any socket of this thread has yet to send, even one that is being closed. */
  static unsentBuffers(): Set<ArrayBufferLike> {
    const buffers = new Set<ArrayBufferLike>();
    for (const queue of openQueues) {
      if (queue.bytes === 0) continue;
      const bulk = queue.#bulk.map(({ chunks }) => chunks);
      for (const chunks of [
        queue.#batch ?? [],
        queue.#urgent.chunks,
        queue.#begun.chunks,
        ...bulk,
      ]) {
        for (const { buffer } of chunks) buffers.add(buffer);
      }
    }
    return buffers;
  }

  /** Bytes that the kernel has not accepted yet. At most the limits of both lanes together. */
  get bytes(): number {
    return this.#waiting.urgent + this.#waiting.bulk;
  }

  /**
   * Total bytes that the kernel has accepted: while this stays the same and `bytes` is not 0, nothing moves.
   */
  get takenBytes(): number {
    return this.#takenBytes;
  }

  /** Total bytes that were queued. */
  get sentBytes(): number {
    return this.#takenBytes + this.bytes;
  }

  /** Total bytes that the other side has received. */
  get arrivedBytes(): number {
    return this.#confirmedBytes;
  }

  /** The other side says that it has received `bytes` in total. */
  confirm(bytes: number): void {
    const wasWaiting = this.#isUnconfirmed();
    this.#confirmedBytes = bytes;
    if (wasWaiting && !this.#isUnconfirmed()) this.#flush();
  }

  /** Whether the next slice must wait for the other side. */
  #isUnconfirmed(): boolean {
    return this.#pieceBytesMax !== undefined && this.arrivedBytes < this.#takenBytes;
  }

  /**
   * Queues one frame. Returns false, and queues nothing, if it does not fit into its lane, or the queue has
   * ended. Calls `onSent` once the kernel has all of the frame.
   */
  push(chunks: readonly Uint8Array[], lane: Lane, onSent?: () => void): boolean {
    const bytes = bytesOf(chunks);
    if (!this.#fits(bytes, lane)) return false;
    if (bytes === 0) return true;
    this.#waiting[lane] += bytes;
    if (lane === "urgent") this.#urgent.push(chunks);
    else this.#bulk.push({ chunks, onSent });
    if (lane === "urgent" && onSent !== undefined) {
      this.#urgentEnds.push({ endBytes: this.#urgentTakenBytes + this.#waiting.urgent, onSent });
    }
    if (!this.#busy) {
      this.#busy = true;
      process.nextTick(this.#flush);
    }
    return true;
  }

  /**
   * Like `push` for an urgent frame, but if nothing waits, it leaves now and not at the end of this iteration
   * of the event loop.
   */
  pushAtOnce(chunks: readonly Uint8Array[]): boolean {
    const bytes = bytesOf(chunks);
    const isOneWrite = bytes > 0 && bytes <= (this.#pieceBytesMax ?? batchBytesMax);
    if (this.#busy || !isOneWrite) return this.push(chunks, "urgent");
    if (!this.#fits(bytes, "urgent")) return false;
    this.#waiting.urgent += bytes;
    this.#writing.urgent = bytes;
    this.#busy = true;
    this.#write(chunks);
    return true;
  }

  /** Ends the connection once everything has been sent, and accepts nothing more. */
  end(): void {
    if (this.#isEnding) return;
    this.#isEnding = true;
    if (!this.#busy) this.#socket.end();
  }

  #fits(bytes: number, lane: Lane): boolean {
    return !this.#isEnding && this.#waiting[lane] + bytes <= this.#limits[lane];
  }

  readonly #flush = (): void => {
    if (this.#writing.urgent + this.#writing.bulk > 0) return;
    if (this.bytes > 0) {
      this.#write(this.#takeBatch());
      return;
    }
    this.#busy = false;
    if (this.#isEnding) this.#socket.end();
  };

  /**
   * Writes `batch`, which `#writing` counts. A callback costs a tick even if the kernel accepts everything at
   * once, so none is given while it does, unless more waits.
   */
  #write(batch: readonly Uint8Array[]): void {
    const socket = this.#socket;
    this.#batch = batch;
    const bytes = this.#writing.urgent + this.#writing.bulk;
    const callback = this.#isSwift && bytes === this.bytes ? undefined : this.#onWritten;
    if (batch.length === 1) socket.write(batch[0], callback);
    else if (bytes < batch.length * joinChunkBytesMax) {
      socket.write(Buffer.concat(batch, bytes), callback);
    } else {
      socket.cork();
      for (let i = 0; i < batch.length - 1; i++) socket.write(batch[i]);
      socket.write(batch.at(-1), callback);
      socket.uncork();
    }
    this.#isSwift = socket.writableLength === 0 && socket.writable;
    if (callback !== undefined) return;
    if (this.#isSwift) this.#onWritten();
    // Writes end in order, so the end of an empty one tells that of the one before it.
    else socket.write(nothing, this.#onWritten);
  }

  readonly #onWritten = (error?: Error | null): void => {
    // The owner closes a failed connection, together with its queue.
    if (error !== null && error !== undefined) return;
    const writing = this.#writing;
    this.#batch = undefined;
    this.#waiting.urgent -= writing.urgent;
    this.#waiting.bulk -= writing.bulk;
    this.#takenBytes += writing.urgent + writing.bulk;
    this.#urgentTakenBytes += writing.urgent;
    writing.urgent = 0;
    writing.bulk = 0;
    while ((this.#urgentEnds[0]?.endBytes ?? Infinity) <= this.#urgentTakenBytes) {
      this.#urgentEnds.shift()?.onSent();
    }
    if (this.#onBegunSent !== undefined && this.#begun.isEmpty) {
      this.#onBegunSent();
      this.#onBegunSent = undefined;
    }
    if (!this.#isUnconfirmed()) this.#flush();
  };

  /** Takes what to send next, and counts it in `#writing`. */
  #takeBatch(): Uint8Array[] {
    const batch: Uint8Array[] = [];
    const bytesMax = this.#pieceBytesMax ?? batchBytesMax;
    let bulk = this.#begun.take(batch, bytesMax);
    const urgent = this.#urgent.take(batch, bytesMax - bulk);
    const next = urgent + bulk === 0 ? this.#bulk.shift() : undefined;
    if (next !== undefined) {
      this.#begun.push(next.chunks);
      this.#onBegunSent = next.onSent;
      bulk = this.#begun.take(batch, bytesMax);
    }
    this.#writing.urgent = urgent;
    this.#writing.bulk = bulk;
    return batch;
  }
}
