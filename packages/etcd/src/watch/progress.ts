import { setImmediate as nextIteration } from "node:timers/promises";
import { UnfakedClock } from "@quorate/node";
import { Scope } from "@quorate/runtime";
import type { Revision } from "@quorate/store";
import type { EtcdNode } from "../api/node.ts";
import type { WatchResponse } from "../proto/rpc_pb.ts";
import type { Feed } from "./feed.ts";
import type { WatchSender } from "./sender.ts";
import { noWatch, responseOf } from "./responses.ts";

/** How often a request looks whether the watches have caught up, in milliseconds. */
const lookMs = 10;

/**
 * Tells the client of a stream how far its watches have come. Clients resume after the revision that they are
 * told, so it is neither ahead of an event that is still to come, nor behind one that they have had.
 *
 * etcd ignores a request while watches catch up. Here it is answered later, so the client need not ask
 * again.
 */
export class Progress {
  readonly #node: EtcdNode;
  readonly #feeds: ReadonlyMap<bigint, Feed>;
  readonly #sender: WatchSender<WatchResponse>;
  readonly #scope: Scope;
  /** The request that waits for watches to catch up. It stands for earlier ones too. */
  #asked: { readonly revision: Revision; readonly untilMs: number } | undefined;

  constructor(
    node: EtcdNode,
    feeds: ReadonlyMap<bigint, Feed>,
    sender: WatchSender<WatchResponse>,
    signal: AbortSignal,
  ) {
    this.#node = node;
    this.#feeds = feeds;
    this.#sender = sender;
    this.#scope = new Scope(new UnfakedClock(), signal);
  }

  /** Tells each quiet watch that wants it, again and again. Rejects when the call is over. */
  async notify(): Promise<never> {
    const node = this.#node;
    // Streams that began together, as after a restart, drift apart.
    const intervalMs = Math.min(node.limits.progressMs * (1 + Math.random() / 10), 2 ** 31 - 1);
    for (;;) {
      await this.#scope.pause("the next notification", intervalMs);
      const responses: WatchResponse[] = [];
      for (const feed of this.#feeds.values()) {
        const isDue = feed.isOpen && feed.terms.progressNotify && feed.isQuiet;
        feed.isQuiet = true;
        const revision = isDue ? commonRevision([feed], node.store.revision) : undefined;
        if (typeof revision === "number") {
          responses.push(responseOf(node.header(revision), feed.id));
        }
      }
      await this.#sender.send(responses.map((response) => () => response));
    }
  }

  /** Answers for all watches if they have caught up. If not, that is done later, and `fail` may be called. */
  async request(fail: (error: unknown) => void): Promise<void> {
    const { store, limits } = this.#node;
    const { revision } = store;
    await nextIteration();
    const answer = this.#answer(revision);
    if (answer !== undefined) return answer;
    const isWaiting = this.#asked !== undefined;
    this.#asked = { revision, untilMs: performance.now() + limits.callTimeoutMs };
    if (!isWaiting) this.#answerLater().catch(fail);
  }

  async #answerLater(): Promise<void> {
    while (this.#asked !== undefined) {
      await this.#scope.pause("the watches to catch up", lookMs);
      const answer = this.#answer(this.#asked.revision);
      if (answer !== undefined || performance.now() > this.#asked.untilMs) this.#asked = undefined;
      if (answer !== undefined) return answer;
    }
  }

  /** Undefined if it is too early. */
  #answer(asked: Revision): Promise<void> | undefined {
    const revision = commonRevision(this.#feeds.values(), asked);
    if (revision === "behind") return undefined;
    if (revision === "none") return this.#sender.send([]);
    const response = responseOf(this.#node.header(revision), noWatch);
    return this.#sender.send([() => response]);
  }
}

/**
 * The revision that can be told for all of `feeds`, which is at least `asked`. As in etcd, there is none
 * without a watch, or with one that starts later: its client knows more than this member.
 */
function commonRevision(feeds: Iterable<Feed>, asked: Revision): Revision | "behind" | "none" {
  let least = asked;
  let most = Infinity;
  for (const feed of feeds) {
    if (!feed.isOpen) continue;
    if (feed.terms.startRevision > asked) return "none";
    least = Math.max(least, feed.newest);
    most = Math.min(most, feed.revision);
    if (most < least) return "behind";
  }
  return most === Infinity ? "none" : most;
}
