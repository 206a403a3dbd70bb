import { at } from "@quorate/core";
import type { SendWindow } from "@quorate/runtime";
import type { FrameType } from "@quorate/wire";
import { type Parcel, parcelHeadBytesMax } from "./bundle.ts";
import { payloadBytesMax, pieceBytes, split } from "./pieces.ts";

/** How many bytes may wait in one flow, and in all. A larger frame is taken if nothing else waits there. */
const flowBytesMax = 16 * 1024 * 1024;
const totalBytesMax = 64 * 1024 * 1024;

/** How much a flow may send in its turn, and how much beyond a full window between two confirmations. */
const turnBytes = 32 * 1024;
const lightBytes = 8 * 1024;

/** How far a flow is searched for a frame that has expired. Such frames are among the oldest. */
const searchCountMax = 256;

/** Frames that keep their order: those of one connection, or its snapshots, or requests of one kind. */
export class Flow {
  /** What waits, from `next` on. */
  parcels: Parcel[] = [];
  next = 0;
  bytes = 0;
  /** How much it may still send in its turn; negative after a large frame. */
  creditBytes = 0;
  /** How much it has sent past the window since the confirmation numbered `round`. */
  passedBytes = 0;
  round = 0;
  /** Called once when nothing waits any more. */
  onEmpty: (() => void) | undefined;
}

/**
 * Shares a link among flows. While the window has room, frames leave as they come. Beyond that they wait
 * here, and the flows take turns with equal bytes (deficit round robin). A flow that sends little, such as
 * heartbeats, votes and small writes, does not wait at all: it may fill the window a second time.
 */
export class FairQueue {
  readonly #window: SendWindow;
  /** The flows in which something waits, in the order of their turns. */
  readonly #turns = new Set<Flow>();
  #waitingBytes = 0;
  /** What is to leave with the next bundles. */
  #leaving: Parcel[] = [];
  #leavingBytes = 0;
  #round = 0;
  /** The one flow that is in the middle of a frame, so that the receiver need not keep pieces of many. */
  #splitting: Flow | undefined;
  #splitCount = 0;

  constructor(window: SendWindow) {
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
    if (!this.#hasRoom(flow, bytes)) return false;
    flow.parcels.push(parcel);
    this.#count(flow, bytes);
    this.#turns.add(flow);
    return true;
  }

  /** Drops `parcel` if it still waits whole, near the front of `flow`. */
  withdraw(flow: Flow, parcel: Parcel): void {
    const place = flow.parcels.slice(flow.next, flow.next + searchCountMax).indexOf(parcel);
    if (place < 0) return;
    flow.parcels.splice(flow.next + place, 1);
    this.#count(flow, -sizeOf(parcel));
    if (flow.bytes === 0) this.#retire(flow);
  }

  /** Drops the frames of `type` that still wait whole in `flow`. */
  withdrawAll(flow: Flow, type: FrameType): void {
    const kept: Parcel[] = [];
    for (const parcel of flow.parcels.slice(flow.next)) {
      if (parcel.type !== type || parcel.piece !== undefined) kept.push(parcel);
      else this.#count(flow, -sizeOf(parcel));
    }
    flow.parcels = kept;
    flow.next = 0;
    if (flow.bytes === 0) this.#retire(flow);
  }

  /** Drops all that waits in `flow`. */
  clear(flow: Flow): void {
    this.#count(flow, -flow.bytes);
    this.#retire(flow);
  }

  /** Notes that the other host has confirmed more of what was sent, which begins a new round. */
  onEcho(): void {
    this.#round++;
  }

  /** What is to leave now, in order. */
  take(): Parcel[] {
    // A flow that is added again comes up again in this loop.
    for (const flow of this.#turns) {
      if (this.#roomBytes <= 0) break;
      this.#turns.delete(flow);
      this.#serve(flow);
      if (flow.bytes > 0) this.#turns.add(flow);
      else this.#retire(flow);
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
    if (flow.round !== this.#round) {
      flow.round = this.#round;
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
  #hasRoom(flow: Flow, bytes: number): boolean {
    if (flow.bytes + bytes <= turnBytes) return true;
    if (this.#waitingBytes >= totalBytesMax) return false;
    return flow.bytes === 0 ? bytes <= payloadBytesMax : flow.bytes + bytes <= flowBytesMax;
  }

  #serve(flow: Flow): void {
    flow.creditBytes = Math.min(turnBytes, flow.creditBytes + turnBytes);
    while (flow.creditBytes > 0 && flow.bytes > 0) {
      const parcel = at(flow.parcels, flow.next);
      if (parcel.bytes > this.#wholeBytesMax && this.#splitting === undefined) {
        this.#split(flow, parcel);
        continue;
      }
      if (parcel.bytes > this.#window.bytes) break;
      flow.next++;
      flow.creditBytes -= sizeOf(parcel);
      this.#count(flow, -sizeOf(parcel));
      this.#leave(parcel);
      const { piece } = parcel;
      if (piece !== undefined && piece.index === piece.count - 1) {
        this.#splitting = undefined;
        break;
      }
    }
    // Removing the parcels one by one would move all others each time.
    if (2 * flow.next < flow.parcels.length) return;
    flow.parcels.splice(0, flow.next);
    flow.next = 0;
  }

  #split(flow: Flow, parcel: Parcel): void {
    const pieces = split(parcel, ++this.#splitCount, this.#window.bytes);
    flow.parcels = [...pieces, ...flow.parcels.slice(flow.next + 1)];
    flow.next = 0;
    this.#count(flow, (pieces.length - 1) * parcelHeadBytesMax);
    this.#splitting = flow;
  }

  #leave(parcel: Parcel): void {
    this.#leaving.push(parcel);
    this.#leavingBytes += sizeOf(parcel);
  }

  #count(flow: Flow, bytes: number): void {
    flow.bytes += bytes;
    this.#waitingBytes += bytes;
  }

  #retire(flow: Flow): void {
    const { onEmpty } = flow;
    this.#turns.delete(flow);
    if (this.#splitting === flow) this.#splitting = undefined;
    flow.parcels = [];
    flow.next = 0;
    flow.creditBytes = 0;
    flow.onEmpty = undefined;
    onEmpty?.();
  }
}

/** What a parcel takes of the window, in bytes. */
export function sizeOf(parcel: Parcel): number {
  return parcelHeadBytesMax + parcel.bytes;
}
