import {
  CompactedError,
  type RawChange,
  type RawWatch,
  type Revision,
  type WatchBatch,
} from "@quorate/store";
import type { EtcdNode } from "../api/node.ts";
import { statusOf } from "../api/status.ts";
import type { WatchResponse } from "../proto/rpc_pb.ts";
import type { WatchSender } from "./sender.ts";
import { eventOf, reasonOf, responseOf } from "./responses.ts";

/** Events are gathered into responses up to this size, well below what clients accept by default. */
const responseBytesMax = 1024 * 1024;

/** How a watch is served, besides which changes the store selects for it. */
export interface Terms {
  /** 0 for whatever comes next. */
  readonly startRevision: Revision;
  /** The revision up to which the store was compacted when the watch began. */
  readonly compactedRevision: Revision;
  readonly progressNotify: boolean;
  readonly fragment: boolean;
  /** Whether its filters leave out every kind of event. */
  readonly isMute: boolean;
}

/** One watch of a stream: passes its changes on, one batch at a time. */
export class Feed {
  readonly id: bigint;
  readonly terms: Terms;
  /** The revision in the header of its latest events. */
  newest: Revision = 0;
  /** Whether it has had no events since this was last set. */
  isQuiet = true;
  isOpen = true;
  readonly #node: EtcdNode;
  readonly #watch: RawWatch;

  constructor(node: EtcdNode, id: bigint, watch: RawWatch, terms: Terms) {
    this.#node = node;
    this.id = id;
    this.#watch = watch;
    this.terms = terms;
  }

  /**
   * All its events up to this revision are with the sender, or sent. That holds at the start of an iteration
   * of the event loop: later, a batch may be on its way from the store to `run`.
   */
  get revision(): Revision {
    return this.#watch.revision;
  }

  /** Runs until the watch ends. Rejects with what ends the whole stream. */
  async run(sender: WatchSender<WatchResponse>): Promise<void> {
    try {
      while (await this.#sendNext(sender));
    } catch (error) {
      if (!this.isOpen) return;
      const why =
        error instanceof CompactedError
          ? {
              compactRevision: BigInt(error.compactedRevision),
              // For an ordinary compaction, etcd gives no reason.
              cancelReason:
                error.reason === new CompactedError(error.compactedRevision).reason
                  ? ""
                  : error.reason,
            }
          : { cancelReason: reasonOf(statusOf(error)) };
      this.close();
      // Without a revision, since the client has not had all events up to the current one.
      await sender.send([
        () => responseOf(this.#node.header(0), this.id, { canceled: true, ...why }),
      ]);
    }
  }

  close(): void {
    this.isOpen = false;
    this.#watch.close();
  }

  /** Returns whether the watch goes on. In a loop, a variable would keep each batch until the next. */
  async #sendNext(sender: WatchSender<WatchResponse>): Promise<boolean> {
    const batch = await this.#watch.next();
    if (batch === undefined || !this.isOpen) return false;
    if (batch.changes.length === 0 || this.terms.isMute) return true;
    this.newest = batch.revision;
    this.isQuiet = false;
    await sender.send(this.#responsesOf(batch));
    return true;
  }

  *#responsesOf(batch: WatchBatch): Generator<() => WatchResponse, undefined> {
    const node = this.#node;
    const bytesMax = Math.min(responseBytesMax, node.limits.requestBytesMax);
    const { fragment, compactedRevision } = this.terms;
    for (const { changes, revision, isFragment } of slicesOf(batch, bytesMax, fragment)) {
      yield () => {
        const events = changes.map((change) => eventOf(change, compactedRevision));
        return responseOf(node.header(revision), this.id, { events, fragment: isFragment });
      };
    }
  }
}

/** The changes of one response. */
interface Slice {
  readonly changes: readonly RawChange[];
  /** For its header. A client that has all of it can resume after this revision. */
  readonly revision: Revision;
  /** Whether the next slice has more of its revision. */
  readonly isFragment: boolean;
}

/** More than an event takes besides its keys and values. */
const eventBytesMax = 128;

/**
 * Cuts `batch` into slices of at most `bytesMax`. A larger change has a slice to itself, and so has a larger
 * revision unless it `mayFragment`.
 */
function* slicesOf(
  { changes, revision }: Pick<WatchBatch, "changes" | "revision">,
  bytesMax: number,
  mayFragment: boolean,
): Generator<Slice, undefined> {
  const revisionAt = (place: number): Revision => changes[place]?.entry.modRevision ?? Infinity;
  for (let start = 0, end = 0; start < changes.length; start = end) {
    end = fullAt(changes, start, bytesMax);
    if (revisionAt(start) < revisionAt(end)) {
      while (revisionAt(end - 1) === revisionAt(end)) end -= 1;
    } else if (!mayFragment) {
      while (revisionAt(end - 1) === revisionAt(end)) end += 1;
    }
    yield {
      changes: end - start === changes.length ? changes : changes.slice(start, end),
      revision: end === changes.length ? revision : revisionAt(end - 1),
      isFragment: revisionAt(end - 1) === revisionAt(end),
    };
  }
}

/** The place of the first change after `start` that does not fit. */
function fullAt(changes: readonly RawChange[], start: number, bytesMax: number): number {
  let bytes = 0;
  for (let place = start; ; place++) {
    const change = changes[place];
    if (change === undefined) return place;
    const { entry, previous } = change;
    bytes += eventBytesMax + entry.key.length + entry.value.length;
    if (previous !== undefined) bytes += previous.key.length + previous.value.length;
    if (bytes > bytesMax && place > start) return place;
  }
}
