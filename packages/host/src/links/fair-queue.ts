import { assert } from "@quorate/core";
import { type Clock, PieceQueue, type SendWindow } from "@quorate/runtime";
import { bytesOf } from "@quorate/wire";
import { type Parcel, parcelHeadBytesMax } from "./bundle.ts";
import { payloadBytesMax, fragmentBytes } from "./fragments.ts";

/**
 * How many bytes may wait in one flow, and in all flows together. An empty flow also takes a larger frame.
 * These limits bound the memory of a link, and `fair-queue.test.ts` asserts both values.
 */
const flowBytesMax = 16 * 1024 * 1024;
const totalBytesMax = 64 * 1024 * 1024;

/**
 * The quantum of deficit round robin: how many bytes a flow may send in each turn. The value is empirical.
 * `fair-queue.test.ts` fails with four times this value.
 */
const quantumBytes = 32 * 1024;
/**
 * How many bytes a flow may send past a full window between two acknowledgements. The value is empirical, and
 * `fair-queue.test.ts` asserts it.
 */
const lightBytes = 8 * 1024;

/**
 * A FIFO queue of frames, and the unit of fairness. Each connection between two replicas of a group has three
 * flows, and requests between the hosts have further ones.
 */
export class Flow extends PieceQueue<Parcel> {
  /** How many of its bytes `FairQueue` has counted in the total of all flows. */
  countedBytes = 0;
  /** The deficit counter: how many bytes it may still send in its turn. It is negative after a large frame. */
  creditBytes = 0;
  /** How many bytes it has sent past the window since the acknowledgement numbered `echoCount`. */
  passedBytes = 0;
  echoCount = 0;
  /** Called once when nothing waits any more. */
  onEmpty: (() => void) | undefined;
}

/**
 * Shares the link between two hosts among the flows of all groups, so that a busy group cannot delay the
 * others. The send window limits the bytes that the other host has not acknowledged. While frames fit into
 * it, they leave as they come. Otherwise they wait here, and are scheduled by deficit round robin, which
 * gives each flow the same number of bytes. As in fq_codel, the deficit may become negative, and is paid off
 * in later turns. There are two additions:
 *
 * - A *light* flow, which has nothing queued and sends little, bypasses both the queue and a full window. So
 *   heartbeats, votes and small writes do not wait.
 * - A large frame is sent in fragments, between which the other flows get their turns.
 *
 * A frame that exceeds the limits of the queue is dropped (tail drop), as by any network. Nobody retransmits
 * the results of forwarded commands, so only the limit of the whole link applies to those.
 */
export class FairQueue {
  readonly #clock: Clock;
  readonly #window: SendWindow;
  /** The flows in which something waits, in the order of their turns. */
  readonly #activeFlows = new Set<Flow>();
  #waitingBytes = 0;
  /** The parcels that are scheduled for the next bundles. A parcel is a frame, or a fragment of one. */
  #leaving: Parcel[] = [];
  #leavingBytes = 0;
  /** Counts the acknowledgements. Each one renews the allowance of the light flows. */
  #echoCount = 0;
  /** The one flow whose frame is being fragmented, so that the receiver need not reassemble many at once. */
  #splitting: Flow | undefined;
  #splitCount = 0;
  #fragmentBytes = fragmentBytes;

  constructor(window: SendWindow, clock: Clock) {
    this.#clock = clock;
    this.#window = window;
  }

  /** Whether `take` has anything. */
  get isDue(): boolean {
    return this.#leaving.length > 0 || (this.#activeFlows.size > 0 && this.#freeBytes > 0);
  }

  /** Queues `parcel`. Returns false if it was dropped, because too much waits. */
  push(flow: Flow, parcel: Parcel): boolean {
    const bytes = sizeOf(parcel);
    if (flow.bytes === 0 && this.#mayPass(flow, bytes)) {
      this.#leave(parcel);
      return true;
    }
    if (!this.#fits(flow, bytes, parcel)) return false;
    flow.push(parcel, this.#clock.now());
    this.update(flow);
    return true;
  }

  /**
   * Recounts the bytes of `flow`, and adds it to the round robin or removes it. Call this after any change of
   * it.
   */
  update(flow: Flow): void {
    this.#waitingBytes += flow.bytes - flow.countedBytes;
    flow.countedBytes = flow.bytes;
    assert(this.#waitingBytes >= flow.bytes, "the bytes of a flow are part of all that wait");
    if (flow.bytes > 0) this.#activeFlows.add(flow);
    else this.#retire(flow);
  }

  /** Notes that the other host has acknowledged more of what was sent. */
  onEcho(): void {
    this.#echoCount++;
  }

  /** Removes and returns the parcels that may be sent now, in order. */
  take(): Parcel[] {
    if (this.#clock.isForTests === true) this.#checkCounts();
    // A flow that is added again comes up again in this loop.
    for (const flow of this.#activeFlows) {
      if (this.#freeBytes <= 0) break;
      this.#activeFlows.delete(flow);
      this.#serve(flow);
      this.update(flow);
    }
    const leaving = this.#leaving;
    this.#leaving = [];
    this.#leavingBytes = 0;
    return leaving;
  }

  #checkCounts(): void {
    const flows = [...this.#activeFlows];
    const waitingBytes = flows.reduce((sum, flow) => sum + flow.countedBytes, 0);
    const leavingBytes = this.#leaving.reduce((sum, parcel) => sum + sizeOf(parcel), 0);
    assert(waitingBytes === this.#waitingBytes, "each flow in which something waits gets its turn");
    assert(leavingBytes === this.#leavingBytes, "the parcels that leave count against the window");
    assert(
      flows.every((flow) => flow.offset === 0 || flow === this.#splitting),
      "one frame is fragmented at a time",
    );
  }

  get #freeBytes(): number {
    return this.#window.freeBytes - this.#leavingBytes;
  }

  /**
   * The largest frame that is sent whole. A larger one would be acknowledged all at once, and the window
   * would take a slow link for a fast one.
   */
  get #wholeBytesMax(): number {
    return Math.max(2 * fragmentBytes, this.#window.bytes / 4);
  }

  /** Whether a frame may bypass the queue: it fits and no flow waits, or its flow is light. */
  #mayPass(flow: Flow, bytes: number): boolean {
    if (this.#activeFlows.size === 0 && bytes <= Math.min(this.#freeBytes, this.#wholeBytesMax)) {
      return true;
    }
    if (flow.echoCount !== this.#echoCount) {
      flow.echoCount = this.#echoCount;
      flow.passedBytes = 0;
    }
    // The last frame that was scheduled may exceed the window by a whole window. Light flows get one more
    // window beyond that.
    const isCrowded = this.#freeBytes < -2 * this.#window.bytes;
    if (isCrowded || flow.passedBytes + bytes > lightBytes) return false;
    flow.passedBytes += bytes;
    return true;
  }

  /**
   * Whether the queue takes a frame. A flow may always queue one quantum, so a flow that floods the link
   * cannot shut out the others.
   */
  #fits(flow: Flow, bytes: number, { type }: Parcel): boolean {
    if (flow.bytes + bytes <= quantumBytes) return true;
    if (this.#waitingBytes >= totalBytesMax) return false;
    // A dropped result is never sent again, so results may use the capacity of the other flows too.
    if (flow.bytes === 0 || type === "forward-result") return bytes <= payloadBytesMax;
    return flow.bytes + bytes <= flowBytesMax;
  }

  /** Gives `flow` one turn. */
  #serve(flow: Flow): void {
    flow.creditBytes = Math.min(quantumBytes, flow.creditBytes + quantumBytes);
    while (flow.creditBytes > 0) {
      const parcel = flow.next(this.#clock.now());
      if (parcel === undefined) return;
      const isSplit = flow.offset > 0 || (!this.#splitting && parcel.bytes > this.#wholeBytesMax);
      if (!isSplit && parcel.bytes > this.#window.bytes) return;
      const leaving = isSplit ? this.#nextFragment(flow, parcel) : parcel;
      this.#leave(leaving);
      flow.creditBytes -= sizeOf(leaving);
      flow.onSent(parcel, leaving.bytes);
      if (isSplit) this.#splitting = flow.offset > 0 ? flow : undefined;
      // The turn ends with the last fragment, so that another flow may fragment its frame next.
      if (isSplit && flow.offset === 0) return;
    }
  }

  #nextFragment(flow: Flow, parcel: Parcel): Parcel {
    if (flow.offset === 0) {
      // A small window gets smaller fragments, since the last one exceeds it, and heartbeats wait behind
      // that.
      const isHalved =
        this.#window.bytes < 4 * fragmentBytes && parcel.bytes <= payloadBytesMax / 2;
      this.#fragmentBytes = isHalved ? fragmentBytes / 2 : fragmentBytes;
      this.#splitCount++;
    }
    const { route, type } = parcel;
    const count = Math.ceil(parcel.bytes / this.#fragmentBytes);
    const fragment = { whole: this.#splitCount, index: flow.offset / this.#fragmentBytes, count };
    assert(fragment.index < count, "a fragment lies within its frame");
    const chunks = flow.pieceOf(parcel, this.#fragmentBytes);
    return { route, type, fragment, chunks, skippedBytes: 0, bytes: bytesOf(chunks) };
  }

  #leave(parcel: Parcel): void {
    this.#leaving.push(parcel);
    this.#leavingBytes += sizeOf(parcel);
  }

  #retire(flow: Flow): void {
    const { onEmpty } = flow;
    this.#activeFlows.delete(flow);
    if (this.#splitting === flow) this.#splitting = undefined;
    flow.creditBytes = 0;
    flow.onEmpty = undefined;
    onEmpty?.();
  }
}

/** How many bytes a parcel counts for in the send window. */
export function sizeOf(parcel: Parcel): number {
  return parcelHeadBytesMax + parcel.bytes;
}
