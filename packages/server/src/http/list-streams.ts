import type { IncomingMessage, ServerResponse } from "node:http";
import {
  apiErrorOf,
  eventStreamType,
  listIdleMsMax,
  rangeResultJson,
} from "@quorate/client/internal";
import type { RangeRequest, RawPage, RawStore, StoreReadOptions } from "@quorate/store";
import { clientAddressOf } from "./admission/client-address.ts";
import type { HttpConnections } from "./admission/connections.ts";
import type { HttpAnswer } from "./answer.ts";
import { endStream, isOpen, sendEvents, streamHead } from "./event-stream.ts";
import { askedListOf, listKeys, pageDefault, type StoreCall } from "./store-calls.ts";

/** After how many milliseconds of silence the system checks that the client's machine is still there. */
const keepAliveMs = 60_000;

/**
 * Sends lists of any length as streams of pages, no faster than the client reads them. Each holds a view of
 * the store, so compaction does not concern it. That keeps replaced values in memory, so they are few.
 */
export class ListStreams {
  readonly #connections: HttpConnections;
  readonly #check: (request: IncomingMessage) => void;
  /** Each with the address of its client, and what throws once the rules of the store no longer allow it. */
  readonly #open = new Map<ServerResponse, { readonly client: string; check(): void }>();

  /** `check` throws unless a request may still be served. */
  constructor(connections: HttpConnections, check: (request: IncomingMessage) => void) {
    this.#connections = connections;
    this.#check = check;
  }

  get count(): number {
    return this.#open.size;
  }

  /**
   * Answers with a stream if the client accepts one and the limits on streams allow it, and otherwise with a
   * page.
   */
  async answer(call: StoreCall, response: ServerResponse): Promise<HttpAnswer> {
    const asked = askedListOf(call.query);
    const { request, freshness } = asked;
    const { socket, headers } = response.req;
    const client = clientAddressOf(socket.remoteAddress);
    if (headers.accept !== eventStreamType || response.destroyed || !this.#hasCapacityFor(client)) {
      return listKeys(call, asked);
    }
    this.#open.set(response, { client, check: () => call.checkRead(request) });
    response.once("close", () => this.#open.delete(response));
    const pages = pagesOf(call.store, request, { ...call.options, ...freshness });
    const first = await pages.next();
    const body = async (): Promise<void> => {
      socket.setTimeout(listIdleMsMax).setKeepAlive(true, keepAliveMs);
      response.flushHeaders();
      this.review();
      try {
        for (let next = first; next.done !== true && isOpen(response); next = await pages.next()) {
          await sendEvents(response, pageEvent(request, next.value));
        }
        response.end();
      } catch (thrown) {
        const error = apiErrorOf(thrown, "read");
        endStream(response, error);
        if (error.code === "internal") throw error;
      }
    };
    return { ...streamHead, body };
  }

  /** Ends the lists that the rules no longer allow. */
  review(): void {
    for (const [response, list] of this.#open) {
      if (!response.headersSent) continue;
      try {
        this.#check(response.req);
        list.check();
      } catch (error) {
        endStream(response, apiErrorOf(error, "read"));
      }
    }
  }

  /** Lists get an eighth of the connections. */
  #hasCapacityFor(client: string): boolean {
    const { countMax, perClientMax } = this.#connections;
    const ownCount = [...this.#open.values()].filter((list) => list.client === client).length;
    return this.#open.size < countMax / 8 && ownCount < perClientMax / 8;
  }
}

interface StreamedPage extends RawPage {
  readonly isLast: boolean;
}

async function* pagesOf(
  store: RawStore,
  request: RangeRequest,
  options: StoreReadOptions,
): AsyncGenerator<StreamedPage, undefined> {
  const { key, end, revision, limit = 0, descending, keysOnly, ...others } = request;
  if (Object.values(others).some((value) => value !== undefined)) {
    yield* partsOf(await store.range(request, options));
    return;
  }
  let count = 0;
  for await (const page of store.scan(
    { key, end, revision, limit, descending, keysOnly },
    options,
  )) {
    count += page.entries.length;
    yield { ...page, isLast: !page.more || count === limit };
  }
}

/** A read that a scan cannot do, cut into pages. */
function* partsOf(whole: RawPage): Generator<StreamedPage, undefined> {
  let [start, bytes] = [0, 0];
  for (const [at, { key, value }] of whole.entries.entries()) {
    if (at - start >= pageDefault.limit || bytes >= pageDefault.bytesMax) {
      yield { ...whole, entries: whole.entries.slice(start, at), more: true, isLast: false };
      [start, bytes] = [at, 0];
    }
    bytes += key.length + value.length;
  }
  yield { ...whole, entries: whole.entries.slice(start), isLast: true };
}

function pageEvent({ revision = 0 }: RangeRequest, page: StreamedPage): string {
  const revisions = {
    revision: revision > 0 ? revision : page.revision,
    storeRevision: page.revision,
  };
  const data = JSON.stringify({ ...revisions, ...rangeResultJson(page) });
  return `${page.isLast ? "event: last\n" : ""}data: ${data}\n\n`;
}
