import { CompactedError, type RawWatch, type Revision, type WatchBatch } from "@quorate/store";
import type { EtcdNode } from "../api/node.ts";
import { statusOf } from "../api/status.ts";
import type { WatchResponse } from "../proto/rpc_pb.ts";
import type { Outbox } from "./outbox.ts";
import { piecesOf } from "./pieces.ts";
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
   * All its events up to this revision are in the outbox, or sent. That holds at the start of a turn of the
   * event loop: later, a batch may be on its way from the store to `run`.
   */
  get revision(): Revision {
    return this.#watch.revision;
  }

  /** Runs until the watch ends. Rejects with what ends the whole stream. */
  async run(outbox: Outbox<WatchResponse>): Promise<void> {
    try {
      for (let batch = await this.#watch.next(); batch; batch = await this.#watch.next()) {
        if (!this.isOpen) return;
        if (batch.changes.length === 0 || this.terms.isMute) continue;
        this.newest = batch.revision;
        this.isQuiet = false;
        await outbox.send(this.#responsesOf(batch));
      }
    } catch (error) {
      if (!this.isOpen) return;
      const why =
        error instanceof CompactedError
          ? {
              compactRevision: BigInt(error.compactedRevision),
              cancelReason: error.wasRestored ? error.reason : "",
            }
          : { cancelReason: reasonOf(statusOf(error)) };
      this.close();
      // Without a revision, since the client has not had all events up to the current one.
      await outbox.send([responseOf(this.#node.header(0), this.id, { canceled: true, ...why })]);
    }
  }

  close(): void {
    this.isOpen = false;
    this.#watch.close();
  }

  *#responsesOf(batch: WatchBatch): Generator<WatchResponse, undefined> {
    const node = this.#node;
    const bytesMax = Math.min(responseBytesMax, node.limits.requestBytesMax);
    const { fragment, compactedRevision } = this.terms;
    for (const { changes, revision, isFragment } of piecesOf(batch, bytesMax, fragment)) {
      const events = changes.map((change) => eventOf(change, compactedRevision));
      const fields = { events, fragment: isFragment };
      yield responseOf(node.header(revision), this.id, fields);
    }
  }
}
