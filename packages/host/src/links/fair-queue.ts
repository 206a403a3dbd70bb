import { type Clock, PieceQueue, type SendWindow } from "@quorate/runtime";
import { bytesOf } from "@quorate/wire";
import { type Parcel, parcelHeadBytesMax } from "./bundle.ts";
import { payloadBytesMax, pieceBytes } from "./pieces.ts";

/** How many bytes may wait in one flow, and in all. A larger frame is taken if nothing else waits there. */
const flowBytesMax = 16 * 1024 * 1024;
const totalBytesMax = 64 * 1024 * 1024;

/** How much a flow may send in its turn, and how much beyond a full window between two confirmations. */
const turnBytes = 32 * 1024;
const lightBytes = 8 * 1024;

/** Frames that keep their order: those of one connection, or its snapshots, or requests of one kind. */
export class Flow extends PieceQueue<Parcel> {
  /** Its part of the bytes that wait in all flows. */
  countedBytes = 0;
  /** How much it may still send in its turn; negative after a large frame. */
  creditBytes = 0;
  /** How much it has sent past the window since the confirmation numbered `echoCount`. */
  passedBytes = 0;
  echoCount = 0;
  /** Called once when nothing waits any more. */
  onEmpty: (() => void) | undefined;
}

/**
 * Shares a link among flows. While the window has room, frames leave as they come. Beyond that they wait
 * here, and the flows take turns with equal bytes (deficit round robin). A flow that sends little, such as
 * heartbeats, votes and small writes, does not wait at all: it may fill the window a second time.
 *
 * What exceeds the limits of the queue is dropped, as by any network. Results of commands, which nobody
 * sends again, are held only to the limit of the whole link.
 */
export class FairQueue {
  readonly #clock: Clock;
  readonly #window: SendWindow;
  /** The flows in which something waits, in the order of their turns. */
  readonly #turns = new Set<Flow>();
  #waitingBytes = 0;
  /** What is to leave with the next bundles. */
  #leaving: Parcel[] = [];
  #leavingBytes = 0;
  #echoCount = 0;
  /** The one flow that is in the middle of a frame, so that the receiver need not keep pieces of many. */
  #splitting: Flow | undefined;
  #splitCount = 0;
  #pieceBytes = pieceBytes;

  constructor(window: SendWindow, clock: Clock) {
    this.#clock = clock;
    this.#window = window;
  }

  /** Whether `take` has anything. */
  get isDue(): boolean {
    return this.#leaving.length > 0 || (this.#turns.size > 0 && this.#roomBytes > 0);
  }

  /** Queues `parcel`. Returns false if it was dropped, because too much waits. */
  push(flow: Flow, parcel: Parcel): boolean {
    const bytes = sizeOf(parcel);
    if (flow.bytes === 0 && this.#mayPass(flow, bytes)) {
      this.#leave(parcel);
      return true;
    }
    if (!this.#hasRoom(flow, bytes, parcel)) return false;
    flow.push(parcel, this.#clock.now());
    this.update(flow);
    return true;
  }

  /** Counts what waits in `flow` now, and gives it a turn or retires it. Call this after any change of it. */
  update(flow: Flow): void {
    this.#waitingBytes += flow.bytes - flow.countedBytes;
    flow.countedBytes = flow.bytes;
    if (flow.bytes > 0) this.#turns.add(flow);
    else this.#retire(flow);
  }

  /** Notes that the other host has confirmed more of what was sent. */
  onEcho(): void {
    this.#echoCount++;
  }

  /** What is to leave now, in order. */
  take(): Parcel[] {
    // A flow that is added again comes up again in this loop.
    for (const flow of this.#turns) {
      if (this.#roomBytes <= 0) break;
      this.#turns.delete(flow);
      this.#serve(flow);
      this.update(flow);
    }
    const leaving = this.#leaving;
    this.#leaving = [];
    this.#leavingBytes = 0;
    return leaving;
  }

  get #roomBytes(): number {
    return this.#window.roomBytes - this.#leavingBytes;
  }

  /** A larger frame is split. Otherwise it would be confirmed at once, and a narrow link would seem wide. */
  get #wholeBytesMax(): number {
    return Math.max(2 * pieceBytes, this.#window.bytes / 4);
  }

  #mayPass(flow: Flow, bytes: number): boolean {
    if (this.#turns.size === 0 && bytes <= Math.min(this.#roomBytes, this.#wholeBytesMax)) {
      return true;
    }
    if (flow.echoCount !== this.#echoCount) {
      flow.echoCount = this.#echoCount;
      flow.passedBytes = 0;
    }
    // The last frame that found room may exceed the window by a whole window. Light flows get one more window
    // beyond that.
    const isCrowded = this.#roomBytes < -2 * this.#window.bytes;
    if (isCrowded || flow.passedBytes + bytes > lightBytes) return false;
    flow.passedBytes += bytes;
    return true;
  }

  /** A flow with little waiting always has room, so one that floods the link cannot shut out the others. */
  #hasRoom(flow: Flow, bytes: number, { type }: Parcel): boolean {
    if (flow.bytes + bytes <= turnBytes) return true;
    if (this.#waitingBytes >= totalBytesMax) return false;
    // A dropped result is never sent again, so results may use the room of the other flows too.
    if (flow.bytes === 0 || type === "forward-result") return bytes <= payloadBytesMax;
    return flow.bytes + bytes <= flowBytesMax;
  }

  #serve(flow: Flow): void {
    flow.creditBytes = Math.min(turnBytes, flow.creditBytes + turnBytes);
    while (flow.creditBytes > 0) {
      const parcel = flow.next(this.#clock.now());
      if (parcel === undefined) return;
      const isSplit = flow.offset > 0 || (!this.#splitting && parcel.bytes > this.#wholeBytesMax);
      if (!isSplit && parcel.bytes > this.#window.bytes) return;
      const leaving = isSplit ? this.#nextPiece(flow, parcel) : parcel;
      this.#leave(leaving);
      flow.creditBytes -= sizeOf(leaving);
      flow.onSent(parcel, leaving.bytes);
      if (isSplit) this.#splitting = flow.offset > 0 ? flow : undefined;
      // The turn ends with the last piece, so that another flow may be split next.
      if (isSplit && flow.offset === 0) return;
    }
  }

  #nextPiece(flow: Flow, parcel: Parcel): Parcel {
    if (flow.offset === 0) {
      // A small window gets smaller pieces, since the last one overdraws it, and heartbeats wait behind that.
      const isHalved = this.#window.bytes < 4 * pieceBytes && parcel.bytes <= payloadBytesMax / 2;
      this.#pieceBytes = isHalved ? pieceBytes / 2 : pieceBytes;
      this.#splitCount++;
    }
    const { route, type } = parcel;
    const count = Math.ceil(parcel.bytes / this.#pieceBytes);
    const piece = { whole: this.#splitCount, index: flow.offset / this.#pieceBytes, count };
    const chunks = flow.pieceOf(parcel, this.#pieceBytes);
    return { route, type, piece, chunks, skippedBytes: 0, bytes: bytesOf(chunks) };
  }

  #leave(parcel: Parcel): void {
    this.#leaving.push(parcel);
    this.#leavingBytes += sizeOf(parcel);
  }

  #retire(flow: Flow): void {
    const { onEmpty } = flow;
    this.#turns.delete(flow);
    if (this.#splitting === flow) this.#splitting = undefined;
    flow.creditBytes = 0;
    flow.onEmpty = undefined;
    onEmpty?.();
  }
}

/** What a parcel takes of the window, in bytes. */
export function sizeOf(parcel: Parcel): number {
  return parcelHeadBytesMax + parcel.bytes;
}
