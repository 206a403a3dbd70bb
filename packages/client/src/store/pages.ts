import type { IncomingMessage } from "node:http";
import { ignoreError, RaftError } from "@quorate/core";
import { whenAborted } from "@quorate/runtime";
import type { RangeRequest, RawPage, Revision, StoreReadOptions } from "@quorate/store";
import { eventStreamType, EventParser } from "../api/event-parser.ts";
import { listIdleMsMax, pageTarget, restOf } from "../api/store/key-range.ts";
import { incomingOf } from "../calls/exchange.ts";
import type { Reply } from "../calls/transport.ts";
import { type ClientRequest, resultBytesMax } from "../calls/request.ts";
import type { ClientRequests } from "../calls/requests.ts";
import { Timeout } from "../calls/timeout.ts";
import { decodePage } from "./decode.ts";

/** How many reads of a client may have a stream at once. Further ones go page by page. */
const streamCountMax = 16;

/** Carries out one step of a read, with its options and the errors of a store. */
export type Step = <T>(work: (options: StoreReadOptions) => Promise<T>) => Promise<T>;

/** A page, and whether it ends its read. */
interface Fetched {
  readonly page: RawPage;
  readonly isLast: boolean;
}

/**
 * Reads any number of keys. What does not fit one page comes as a stream, for which the node keeps its view
 * of the store, whatever is compacted meanwhile. Without a stream, each further page is read from the
 * history, at any node.
 */
export class Pages {
  readonly #requests: ClientRequests;
  readonly #silenceMs: number;
  readonly #streams = new Set<PageStream>();
  #openingCount = 0;

  constructor(requests: ClientRequests, silenceMs: number) {
    this.#requests = requests;
    this.#silenceMs = silenceMs;
  }

  /** The pages of `request`, which all have the revision of the first. */
  async *read(request: RangeRequest, step: Step): AsyncGenerator<RawPage, undefined> {
    let fetched = await step((options) => this.#fetch(request, options));
    let stream: PageStream | undefined;
    try {
      if (!fetched.isLast && this.#streams.size + this.#openingCount < streamCountMax) {
        // From the beginning: the revision of that page may already be compacted.
        stream = await step((options) => this.#open(request, options));
        fetched = (await step(async (options) => stream?.next(options))) ?? fetched;
      }
      const { revision } = fetched.page;
      for (let rest: RangeRequest | undefined = request; ;) {
        const after: RangeRequest | undefined = rest && requestAfter(rest, fetched.page, revision);
        yield { ...fetched.page, revision };
        if (fetched.isLast) return;
        fetched =
          (await step(async (options) => stream?.next(options))) ??
          (await step((options) => {
            if (after === undefined) throw unsortable();
            return this.#fetch(after, { ...options, atLeast: revision });
          }));
        rest = after;
      }
    } finally {
      stream?.close();
    }
  }

  /** Ends all streams. */
  close(): void {
    for (const stream of this.#streams) stream.close();
  }

  async #fetch(request: RangeRequest, options: StoreReadOptions): Promise<Fetched> {
    // A read that waits for its turn would hold up the batches behind it.
    const asked = { ...pageRequest(request, options), isBatchable: options.turnId === undefined };
    const page = decodePage(await this.#requests.call(asked, options));
    return { page, isLast: isLast(request, page) };
  }

  /** Undefined if the node is too old for a stream, or has too many. */
  async #open(request: RangeRequest, options: StoreReadOptions): Promise<PageStream | undefined> {
    const headers = { accept: eventStreamType };
    const asked = { ...pageRequest(request, options), headers, lane: "stream" } as const;
    this.#openingCount += 1;
    const reply = await this.#requests
      .call(asked, options)
      .finally(() => (this.#openingCount -= 1));
    const isStream = reply.headers["content-type"]?.startsWith(eventStreamType) === true;
    const body = incomingOf(reply);
    if (!isStream || body === undefined) {
      body?.destroy();
      return undefined;
    }
    const stream: PageStream = new PageStream(reply, body, this.#silenceMs, () => {
      this.#streams.delete(stream);
    });
    this.#streams.add(stream);
    return stream;
  }
}

/** A response with pages. It is read only when the next one is needed, so nothing piles up here. */
class PageStream {
  readonly #head: Reply;
  readonly #response: IncomingMessage;
  readonly #chunks: AsyncIterator<string, undefined>;
  readonly #parser = new EventParser(resultBytesMax);
  readonly #silenceMs: number;
  /** A loop may have been left without a word. */
  readonly #idle = new Timeout(listIdleMsMax, () => this.close()).unref();
  readonly #arrived: Fetched[] = [];
  #onClose: (() => void) | undefined;

  constructor(head: Reply, response: IncomingMessage, silenceMs: number, onClose: () => void) {
    const chunks: AsyncIterable<string, undefined> = response.setEncoding("latin1");
    this.#head = head;
    this.#response = response.on("error", () => {});
    this.#chunks = chunks[Symbol.asyncIterator]();
    this.#silenceMs = silenceMs;
    this.#onClose = onClose;
  }

  /** The next page; undefined from when the stream has broken or stayed silent. Throws `bad_answer`. */
  async next({ signal, timeoutMs = Infinity }: StoreReadOptions): Promise<Fetched | undefined> {
    if (this.#arrived.length > 0 || this.#onClose === undefined) return this.#arrived.shift();
    // To leave the node may cost the whole read, so a short silence is no reason.
    const silence = new Timeout(Math.min(timeoutMs, 3 * this.#silenceMs), () => this.close());
    const unlisten = signal && whenAborted(signal, () => this.close());
    this.#idle.refresh();
    this.#response.socket?.ref();
    try {
      while (this.#arrived.length === 0 && this.#onClose !== undefined) {
        const chunk = await this.#chunks.next().catch(ignoreError);
        if (chunk?.value === undefined) this.close();
        else {
          silence.refresh();
          this.#take(chunk.value);
        }
      }
      return this.#arrived.shift();
    } finally {
      silence.cancel();
      unlisten?.();
      this.#response.socket?.unref();
    }
  }

  close(): void {
    this.#idle.cancel();
    this.#response.destroy();
    this.#onClose?.();
    this.#onClose = undefined;
  }

  #take(chunk: string): void {
    for (const { name, data } of this.#parser.push(chunk)) {
      if (name !== "message" && name !== "last") continue;
      const page = decodePage({ ...this.#head, body: Buffer.from(data, "latin1") });
      this.#arrived.push({ page, isLast: name === "last" });
    }
  }
}

function pageRequest(request: RangeRequest, options: StoreReadOptions): ClientRequest {
  const need = options.consistency === "local" ? "alive" : "ready";
  const { stalenessMsMax: ms } = options;
  // A query has only integers.
  const stalenessMsMax = typeof ms === "number" ? Math.floor(Math.min(ms, 2 ** 52)) : ms;
  const path = pageTarget(request, { ...options, stalenessMsMax });
  const asked = { method: "GET", path, need, replyBytesMax: resultBytesMax } as const;
  if (options.turnId === undefined) return asked;
  // A header, since earlier versions refuse a parameter that they do not know.
  return { headers: { "x-quorate-turn": String(options.turnId) }, lane: "turn", ...asked };
}

/** Whether `page` has all that `request` asks for, or has reached a limit of that. */
function isLast({ limit = 0, bytesMax = 0 }: RangeRequest, page: RawPage): boolean {
  if (!page.more || page.entries.length === 0) return true;
  return (limit > 0 && page.entries.length >= limit) || (bytesMax > 0 && bytesIn(page) >= bytesMax);
}

/** What `request` asks for after `page`, in a store at `current`; undefined if it has `sortBy`. */
function requestAfter(
  request: RangeRequest,
  page: RawPage,
  current: Revision,
): RangeRequest | undefined {
  const { limit = 0, bytesMax = 0, revision = 0 } = request;
  const rest = restOf(request, page.entries.at(-1)?.key ?? "");
  return (
    rest && {
      ...rest,
      revision: revision > 0 ? revision : current,
      limit: Math.max(0, limit - page.entries.length),
      bytesMax: Math.max(0, bytesMax - bytesIn(page)),
    }
  );
}

function bytesIn({ entries }: RawPage): number {
  return entries.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
}

function unsortable(): RaftError {
  const reason =
    "a read with sortBy needs a stream beyond its first page, and the node has given none";
  return new RaftError("too_large", `${reason}: set a limit, or try again`);
}
