import {
  endOfKeys,
  type KeyRange,
  type RawWatch,
  type Revision,
  type Glance,
} from "@quorate/store";
import { rangeFromWire } from "../api/bytes.ts";
import type { Call, Handlers, Sink } from "../api/call.ts";
import { etcdError } from "../api/errors.ts";
import type { EtcdNode } from "../api/node.ts";
import { statusOf } from "../api/status.ts";
import { untilState } from "../api/until-state.ts";
import { bounded, clipped } from "../kv/bounds.ts";
import {
  type Watch,
  type WatchCreateRequest,
  WatchCreateRequest_FilterType as Filter,
  type WatchRequest,
  type WatchResponse,
} from "../proto/rpc_pb.ts";
import { Feed } from "./feed.ts";
import { WatchSender } from "./sender.ts";
import { Progress } from "./progress.ts";
import { noWatch, reasonOf, responseOf } from "./responses.ts";

/** The service Watch. */
export function watchService(node: EtcdNode): Handlers<typeof Watch> {
  return { watch: (requests, call, sink) => new WatchStream(node, call, sink).serve(requests) };
}

/** How many ids a stream may have in use. */
const watchCountMax = 1_000_000;

/** One call of the service Watch, with any number of watches. */
export class WatchStream {
  readonly #node: EtcdNode;
  readonly #call: Call;
  readonly #sender: WatchSender<WatchResponse>;
  /** By their ids. One that the server has ended keeps its id until the client cancels it too. */
  readonly #feeds = new Map<bigint, Feed>();
  readonly #progress: Progress;
  #fail: (error: unknown) => void = () => {};
  #nextId = 0n;
  #isNotifying = false;
  #isOver = false;

  constructor(node: EtcdNode, call: Call, sink: Sink<WatchResponse>) {
    this.#node = node;
    this.#call = call;
    this.#sender = new WatchSender(sink);
    this.#progress = new Progress(node, this.#feeds, this.#sender, call.signal);
  }

  /** Rejects when the call is over, or to end it. Its watches outlast the last of its requests. */
  async serve(requests: AsyncIterable<WatchRequest>): Promise<never> {
    const { signal } = this.#call;
    signal.throwIfAborted();
    try {
      return await new Promise<never>((_resolve, reject) => {
        this.#fail = reject;
        signal.addEventListener("abort", () => this.#fail(signal.reason));
        this.#call.include(this.#follow(requests).catch(reject));
      });
    } finally {
      this.#isOver = true;
      for (const feed of this.#feeds.values()) feed.close();
    }
  }

  async #follow(requests: AsyncIterable<WatchRequest>): Promise<void> {
    for await (const { requestUnion: request } of requests) {
      if (request.case === "createRequest") await this.#create(request.value);
      else if (request.case === "cancelRequest") await this.#cancel(request.value.watchId);
      else if (request.case === "progressRequest") await this.#progress.request(this.#fail);
    }
  }

  async #create(request: WatchCreateRequest): Promise<void> {
    if (request.startRevision < 0n) return this.#refuse(etcdError("compacted").message);
    const { key, end } = rangeFromWire(request.key, request.rangeEnd);
    const range = { key: key === "" ? "\0" : key, end };
    const startRevision = bounded(request.startRevision);
    const noPuts = request.filters.includes(Filter.NOPUT);
    const noDeletes = request.filters.includes(Filter.NODELETE);
    const only = noPuts ? "delete" : noDeletes ? "put" : undefined;
    let view: Glance;
    let watch: RawWatch;
    try {
      // What this member has, as in etcd: a watch needs no leader, and begins without a round trip.
      view = await untilState(this.#node, this.#call);
      const store = await this.#node.enter(this.#call);
      const options = this.#node.options(this.#call);
      const from = startRevision === 0 ? view.revision + 1 : startRevision;
      watch = await store.watch(
        { ...clipped(range), from, only, previous: request.prevKv },
        options,
      );
    } catch (error) {
      return this.#refuse(reasonOf(statusOf(error)));
    }
    const problem = this.#problemOf(range, request.watchId);
    if (problem !== undefined) {
      watch.close();
      return this.#refuse(problem);
    }
    const { progressNotify, fragment } = request;
    const { revision, compactedRevision } = view;
    const isMute = noPuts && noDeletes;
    const terms = { startRevision, compactedRevision, progressNotify, fragment, isMute };
    return this.#begin(new Feed(this.#node, this.#idFor(request), watch, terms), revision);
  }

  #problemOf({ key, end = endOfKeys }: KeyRange, id: bigint): string | undefined {
    if (end <= key) return "mvcc: watcher range is empty";
    if (id !== 0n && this.#feeds.has(id)) {
      return "mvcc: duplicate watch ID provided on the WatchStream";
    }
    if (this.#isOver) return etcdError("watchCanceled").message;
    if (this.#feeds.size < watchCountMax) return undefined;
    return `etcdserver: the stream has ${watchCountMax} watches: cancel some`;
  }

  #idFor({ watchId }: WatchCreateRequest): bigint {
    if (watchId !== 0n) return watchId;
    while (this.#feeds.has(this.#nextId)) this.#nextId += 1n;
    return this.#nextId++;
  }

  #begin(feed: Feed, revision: Revision): Promise<void> {
    this.#feeds.set(feed.id, feed);
    const created = this.#tell(feed.id, { created: true }, revision);
    feed.run(this.#sender).catch(this.#fail);
    if (feed.terms.progressNotify && !this.#isNotifying) {
      this.#isNotifying = true;
      this.#progress.notify().catch(this.#fail);
    }
    return created;
  }

  #refuse(cancelReason: string): Promise<void> {
    return this.#tell(noWatch, { created: true, canceled: true, cancelReason });
  }

  async #cancel(id: bigint): Promise<void> {
    this.#feeds.get(id)?.close();
    if (this.#feeds.delete(id)) await this.#tell(id, { canceled: true });
  }

  #tell(id: bigint, fields: Partial<WatchResponse>, revision?: Revision): Promise<void> {
    const response = responseOf(this.#node.header(revision), id, fields);
    return this.#sender.send([() => response]);
  }
}
