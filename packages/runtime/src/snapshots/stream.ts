import { assert, type LogIndex, type NodeId, RaftError, type Term } from "@quorate/core";
import {
  encodeFrame,
  encodeSnapshotChunk,
  encodeSnapshotOffer,
  type SnapshotChunk,
  type SnapshotReceipt,
} from "@quorate/wire";
import type { Timer } from "../api/ports.ts";
import type { ComponentsWith } from "../base/components.ts";
import { type SnapshotSource, spareExtraBytes } from "./source.ts";
import type { SnapshotThrottle, ThrottleTicket } from "./throttle.ts";

/** How a stream ended: the follower has the snapshot, the follower has refused it, or the sender gave up. */
export type StreamEnding =
  | { readonly kind: "installed" }
  | { readonly kind: "given-up" | "refused"; readonly error: unknown };

/** What a stream needs of its sender. */
interface StreamOwner {
  readonly throttle: SnapshotThrottle;
  /** Opens the snapshot to send. May take a while. */
  open(): Promise<SnapshotSource>;
  /** Closes what `open` has returned. Never rejects. */
  close(source: SnapshotSource): Promise<void>;
  /** The stream has ended, and does nothing more. Called once, unless the stream was cancelled. */
  onEnded(stream: SnapshotStream, ending: StreamEnding): void;
}

/** The purpose of a stream. */
export interface StreamPurpose {
  readonly peer: NodeId;
  /** Identifies the stream in its frames. */
  readonly streamId: number;
  /** The term in which this node leads. */
  readonly term: Term;
  /** The follower needs a snapshot that ends at this index, or later. */
  readonly index: LogIndex;
}

type Phase =
  /** The snapshot to send is not available yet. */
  | "opening"
  /** The stream waits for the answer to its offer, which says where to continue. */
  | "offered"
  | "streaming"
  | "over";

/** The data of a chunk, and the memory that it may be in. */
interface OutgoingChunk {
  readonly data: Uint8Array;
  readonly spare: Uint8Array;
}

/** How long to wait when the network did not accept a chunk, in milliseconds. */
const blockedMs = 20;

/**
 * Sends one snapshot to one follower.
 *
 *     opening ──► offered ──receipt──► streaming ──installed──► over
 *                    ▲                     │
 *                    └── connection lost, silence
 *
 * At most `snapshotWindowBytes` are on the way, which bounds the memory on both sides. If something is
 * lost on the way, the follower falls silent. The snapshot is then offered again under the same id, and the
 * answer says from where the follower needs it.
 */
export class SnapshotStream {
  readonly purpose: StreamPurpose;
  /** When it was started, by the sender's clock. */
  readonly beganAt: number;
  readonly #components: ComponentsWith<never>;
  readonly #owner: StreamOwner;
  readonly #resendMs: number;
  #phase: Phase = "opening";
  #source: SnapshotSource | undefined;
  /** How much the follower has, and how much was sent to it. Invariant while streaming: acked ≤ sent. */
  #ackedBytes = 0;
  #sentBytes = 0;
  #isEndSent = false;
  /** Counts how often `#sentBytes` was reset; what was read before the last reset is discarded. */
  #passCount = 0;
  /** When the follower last made progress, and when it was last heard from, or asked. */
  #progressAt: number;
  #heardAt: number;
  #timer: Timer | undefined;
  #blockedTimer: Timer | undefined;
  #ticket: ThrottleTicket | undefined;
  #isReading = false;
  /** The memory of chunks that have left: V8 collects its whole heap for every few megabytes of new ones. */
  readonly #spares: Uint8Array[] = [];
  /** Settles when the current read, if any, is over; never rejects. */
  #inFlight: Promise<void>;
  #closing: Promise<void> | undefined;

  /** Starts at once. */
  constructor(purpose: StreamPurpose, components: ComponentsWith<never>, owner: StreamOwner) {
    this.purpose = purpose;
    this.#components = components;
    this.#owner = owner;
    this.#resendMs = Math.min(1000, components.options.snapshotStallMs / 4);
    this.beganAt = components.clock.now();
    this.#progressAt = this.beganAt;
    this.#heardAt = this.beganAt;
    this.#armTimer();
    this.#inFlight = owner.open().then(
      (source) => {
        this.#source = source;
        components.loop.resume(() => this.#onOpened());
      },
      (error: unknown) => components.loop.resume(() => this.#giveUp(error)),
    );
  }

  /** The index at which the snapshot ends: the log after it is needed as long as the stream lasts. */
  get index(): LogIndex {
    return this.#source?.snapshot.index ?? this.purpose.index;
  }

  /** How much the follower is known to have, in bytes. */
  get ackedBytes(): number {
    return this.#ackedBytes;
  }

  /** The total length, in bytes; 0 if unknown. */
  get bytes(): number {
    return this.#source?.bytes ?? 0;
  }

  onReceipt(receipt: SnapshotReceipt): void {
    if (this.#phase !== "offered" && this.#phase !== "streaming") return;
    this.#heardAt = this.#components.clock.now();
    switch (receipt.state) {
      case "installed":
        this.#end({ kind: "installed" });
        break;
      case "refused":
        this.#end({ kind: "refused", error: new RaftError(receipt.code, receipt.message) });
        break;
      default:
        this.#onReceived(receipt.received);
    }
  }

  /** Frames may arrive again. */
  onConnected(): void {
    if (this.#phase === "offered" || this.#phase === "streaming") this.#offer();
  }

  /** What is on the way may be lost. */
  onDisconnected(): void {
    if (this.#phase !== "streaming") return;
    this.#phase = "offered";
    this.#startPass(this.#ackedBytes);
  }

  /** Ends the stream without reporting anything. Resolves when nothing of it is left running. */
  async cancel(): Promise<void> {
    this.#phase = "over";
    this.#startPass(this.#ackedBytes);
    this.#timer?.cancel();
    this.#closing ??= this.#close();
    await this.#closing;
  }

  #onOpened(): void {
    if (this.#phase === "over") return;
    assert(this.#phase === "opening", "a stream is opened once");
    this.#progressAt = this.#components.clock.now();
    this.#offer();
  }

  #offer(): void {
    const source = this.#source;
    assert(source !== undefined, "only a snapshot that is open is offered");
    assert(this.#phase !== "over", "a stream that is over stays so");
    this.#phase = "offered";
    this.#startPass(this.#ackedBytes);
    this.#sendOffer(source);
  }

  #sendOffer(source: SnapshotSource): void {
    this.#heardAt = this.#components.clock.now();
    const { snapshot, members, id: snapshotId, bytes } = source;
    const { peer, streamId, term } = this.purpose;
    const offer = encodeSnapshotOffer({ streamId, snapshotId, term, snapshot, members, bytes });
    this.#components.options.network.send(peer, encodeFrame("snapshot-offer", offer));
  }

  #onReceived(received: number): void {
    if (received > this.#ackedBytes) this.#progressAt = this.#heardAt;
    if (this.#phase === "offered" || received > this.#sentBytes) {
      this.#phase = "streaming";
      this.#ackedBytes = received;
      this.#startPass(received);
    } else if (received > this.#ackedBytes) {
      this.#ackedBytes = received;
    }
    this.#pump();
  }

  /** From now on, sends the content from `offset`. */
  #startPass(offset: number): void {
    this.#sentBytes = offset;
    this.#isEndSent = false;
    this.#passCount++;
    this.#blockedTimer?.cancel();
    this.#blockedTimer = undefined;
    if (this.#ticket !== undefined) this.#owner.throttle.cancel(this.#ticket);
    this.#ticket = undefined;
  }

  /** Reads the next chunk, if it may be sent. One chunk at a time is read, and waits for its turn. */
  #pump(): void {
    const { options, loop } = this.#components;
    const { snapshotChunkBytes: chunkBytes, snapshotWindowBytes: windowBytes } = options;
    const source = this.#source;
    if (source === undefined || this.#phase !== "streaming" || this.#isEndSent) return;
    const isWaiting = this.#ticket !== undefined || this.#blockedTimer !== undefined;
    if (this.#isReading || isWaiting) return;
    assert(this.#ackedBytes <= this.#sentBytes, "a stream never lags behind its receipts");
    if (this.#sentBytes + chunkBytes - this.#ackedBytes > windowBytes) return;
    this.#isReading = true;
    const pass = this.#passCount;
    const spare = this.#spares.pop() ?? new Uint8Array(chunkBytes + spareExtraBytes);
    this.#inFlight = source.read(this.#sentBytes, chunkBytes, spare).then(
      (data) => loop.resume(() => this.#onRead(source, { data, spare }, pass)),
      (error: unknown) => loop.resume(() => this.#onReadFailed(error)),
    );
  }

  #onRead(source: SnapshotSource, outgoing: OutgoingChunk, pass: number): void {
    assert(this.#isReading, "a stream has one read at a time");
    this.#isReading = false;
    if (pass !== this.#passCount) {
      this.#pump();
      return;
    }
    const { throttle } = this.#owner;
    if (throttle.tryTake(outgoing.data.length)) {
      this.#send(source, outgoing);
      return;
    }
    this.#ticket = throttle.wait(outgoing.data.length, () => {
      this.#ticket = undefined;
      this.#send(source, outgoing);
    });
  }

  #onReadFailed(error: unknown): void {
    this.#isReading = false;
    if (this.#phase !== "over") this.#giveUp(error);
  }

  #send(source: SnapshotSource, outgoing: OutgoingChunk): void {
    const { data, spare } = outgoing;
    const { peer, streamId } = this.purpose;
    const offset = this.#sentBytes;
    const last = data.length < this.#components.options.snapshotChunkBytes;
    const chunk: SnapshotChunk = last
      ? { streamId, offset, data, last, checksum: source.checksum }
      : { streamId, offset, data, last };
    const frame = encodeFrame("snapshot-chunk", encodeSnapshotChunk(chunk));
    if (!this.#components.options.network.send(peer, frame, () => this.#spares.push(spare))) {
      this.#blockedTimer = this.#components.loop.after(blockedMs, () => {
        this.#blockedTimer = undefined;
        this.#send(source, outgoing);
      });
      return;
    }
    this.#sentBytes += data.length;
    this.#isEndSent = last;
    this.#pump();
  }

  #armTimer(): void {
    this.#timer = this.#components.loop.after(this.#resendMs, () => this.#onTimer());
  }

  #onTimer(): void {
    if (this.#phase === "over") return;
    const now = this.#components.clock.now();
    const isDelayed = this.#isDelayedHere;
    // Such a delay does not count against the follower.
    if (isDelayed) this.#progressAt = now;
    const stalledMs = now - this.#progressAt;
    const { network, snapshotStallMs } = this.#components.options;
    if (stalledMs >= snapshotStallMs) {
      const detail =
        `node ${this.purpose.peer} accepted nothing of a snapshot ` +
        `for ${Math.round(stalledMs)} ms`;
      this.#giveUp(new RaftError("snapshot_failed", detail));
      return;
    }
    this.#armTimer();
    const isAwaiting =
      this.#phase === "offered" || this.#isEndSent || this.#sentBytes > this.#ackedBytes;
    // On a narrow link, one chunk can take longer than the follower may be silent.
    const isSending = this.#phase === "streaming" && !isDelayed;
    if (isSending && network.queuedBytes(this.purpose.peer) > 0) return;
    const silentMs = now - this.#heardAt;
    if (isAwaiting && silentMs >= this.#resendMs) this.#offer();
    else if (isDelayed && silentMs >= snapshotStallMs) this.#remind();
  }

  /**
   * Whether the next chunk has to wait on this side: for the state machine, which may take long to pin its
   * state or to read it, for the disk, or for bandwidth.
   */
  get #isDelayedHere(): boolean {
    const isReading = this.#phase === "streaming" && this.#isReading;
    return this.#phase === "opening" || isReading || this.#ticket !== undefined;
  }

  /**
   * Tells a follower that the snapshot has not been given up: the next chunk is only delayed on this side.
   */
  #remind(): void {
    if (this.#source !== undefined) this.#sendOffer(this.#source);
  }

  #giveUp(error: unknown): void {
    if (this.#phase !== "over") this.#end({ kind: "given-up", error });
  }

  #end(ending: StreamEnding): void {
    assert(this.#phase !== "over", "a stream ends once");
    void this.cancel();
    this.#owner.onEnded(this, ending);
  }

  async #close(): Promise<void> {
    await this.#inFlight;
    if (this.#source !== undefined) await this.#owner.close(this.#source);
  }
}
