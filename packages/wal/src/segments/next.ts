import { AssertionError, isDiskFull } from "@quorate/core";
import type { Disk, DiskFile } from "../files/disk.ts";
import type { WalIdentity } from "../files/header.ts";
import type { Lifecycle } from "../files/lifecycle.ts";
import { createSegment, type Segment } from "./file.ts";
import { newSegmentHeader, segmentHeaderBytes, segmentName } from "./segment.ts";

/** A segment and its open file. */
export interface OpenSegment {
  readonly segment: Segment;
  readonly file: DiskFile;
}

/** What is needed to create the segments of a log, and the life that ends if that fails. */
export interface NextSegmentHost {
  readonly disk: Disk;
  readonly identity: WalIdentity;
  readonly incarnation: Uint8Array;
  /** The usual length of a segment. */
  readonly segmentBytes: number;
  /** The life of the log. */
  readonly lifecycle: Lifecycle;
  /** The number of the segment after the current one. */
  sequence(): number;
}

/** The segment after the current one. At most one is created ahead of time. */
type Spare =
  | { readonly kind: "none" }
  /** One is being written. `done` never rejects. */
  | { readonly kind: "preparing"; readonly done: Promise<void> }
  | { readonly kind: "ready"; readonly next: OpenSegment };

/** Creates the segment after a log's current one, ahead of time or on demand. */
export class NextSegment {
  readonly #host: NextSegmentHost;
  #spare: Spare;
  #isShortOfRoom = false;
  /** Whether a segment is being created for a batch that waits for it. */
  #isMaking = false;

  /** `spare` is the next segment, if it exists already. */
  constructor(host: NextSegmentHost, spare: OpenSegment | undefined) {
    this.#host = host;
    this.#spare = spare === undefined ? { kind: "none" } : { kind: "ready", next: spare };
  }

  /** The length of the next segment, in bytes; 0 if there is none yet. */
  get bytes(): number {
    return this.#spare.kind === "ready" ? this.#spare.next.segment.size : 0;
  }

  /** Whether the last attempt found no room for a segment of the usual length. Then none is created ahead. */
  get isShortOfRoom(): boolean {
    return this.#isShortOfRoom;
  }

  /**
   * The next segment, with room for a batch of `length` bytes. With `makesDo`, one that has to be created is
   * short. Rejects with `disk_full`, or kills the log.
   */
  async take(length: number, makesDo: boolean): Promise<OpenSegment> {
    if (this.#spare.kind === "preparing") await this.#spare.done;
    this.#host.lifecycle.check();
    const spare = this.#spare.kind === "ready" ? this.#spare.next : undefined;
    if (spare !== undefined && spare.segment.end + length <= spare.segment.size) return spare;

    // None was created ahead, or the batch is too long for it: the new one takes over its name.
    const least = segmentHeaderBytes + length;
    const whole = Math.max(this.#host.segmentBytes, least);
    // Not the least first, so that a trickle of appends does not create a file for each.
    const part = Math.max(segmentHeaderBytes + (whole >> 4), least);
    const sizes = makesDo ? [part, least] : [whole];
    this.#isMaking = true;
    try {
      const next = await this.#createOneOf(sizes);
      this.#spare = { kind: "ready", next };
      if (spare !== undefined) await this.#close(spare);
      return next;
    } finally {
      this.#isMaking = false;
    }
  }

  /** What `take` returned is the current segment from now on. */
  onTaken(): void {
    this.#spare = { kind: "none" };
  }

  /** Starts creating the next segment once half of `current` is used, so that no append waits for it. */
  maybePrepare(current: Segment): void {
    const isHalfUsed = 2 * (current.end - segmentHeaderBytes) >= current.size - segmentHeaderBytes;
    if (this.#spare.kind === "none" && !this.#isShortOfRoom && isHalfUsed) this.#makeSpare();
  }

  /** Tries again if there was no room. Resolves with whether there is now, as far as any is needed. */
  async prepare(): Promise<boolean> {
    this.#host.lifecycle.check();
    const isDue = this.#isShortOfRoom && !this.#isMaking;
    if (this.#spare.kind === "none" && isDue) this.#makeSpare();
    if (this.#spare.kind === "preparing") await this.#spare.done;
    this.#host.lifecycle.check();
    return !this.#isShortOfRoom;
  }

  /** Waits for the segment being created, and closes it. */
  async close(): Promise<void> {
    if (this.#spare.kind === "preparing") await this.#spare.done;
    const file = this.#spare.kind === "ready" ? this.#spare.next.file : undefined;
    this.#spare = { kind: "none" };
    await file?.close();
  }

  /** Closes a segment whose name another has taken over. */
  async #close({ segment, file }: OpenSegment): Promise<void> {
    try {
      await file.close();
    } catch (error) {
      throw this.#host.lifecycle.fail(error, `closing ${segment.name} failed`);
    }
  }

  #makeSpare(): void {
    const done = this.#createOneOf([this.#host.segmentBytes]).then(
      (next) => {
        this.#spare = { kind: "ready", next };
      },
      () => {
        // The append that needs the room will report a full disk; any other error has killed the log.
        this.#spare = { kind: "none" };
      },
    );
    this.#spare = { kind: "preparing", done };
  }

  /** Creates the next segment in the first of `sizes` that there is room for. */
  async #createOneOf(sizes: readonly number[]): Promise<OpenSegment> {
    for (const [place, size] of sizes.entries()) {
      try {
        const next = await this.#create(size);
        this.#isShortOfRoom = size < this.#host.segmentBytes;
        return next;
      } catch (error) {
        if (!isDiskFull(error)) throw error;
        // If there is a spare, it stays: only a longer one had no room.
        this.#isShortOfRoom = this.#spare.kind !== "ready";
        if (place === sizes.length - 1) throw error;
      }
    }
    throw new AssertionError("there is a size to try");
  }

  async #create(size: number): Promise<OpenSegment> {
    const { disk, identity, incarnation, lifecycle } = this.#host;
    const sequence = this.#host.sequence();
    try {
      return await createSegment(disk, newSegmentHeader(identity, incarnation, sequence), size);
    } catch (error) {
      if (isDiskFull(error)) throw error;
      throw lifecycle.fail(error, `creating ${segmentName(sequence)} failed`);
    }
  }
}
