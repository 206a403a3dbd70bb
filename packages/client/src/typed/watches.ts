import { RaftError, sameBytes } from "@quorate/core";
import { type CallOptions, WaitQueue } from "@quorate/runtime";
import { watchCountMax } from "../api/typed.ts";
import { bodyBytesUsual } from "../calls/request.ts";
import type { RetryingRequests } from "../calls/retrying.ts";
import { networkScope } from "../calls/scope.ts";
import { type LiveStatus, Snapshots } from "./snapshots.ts";
import type { News, Reader } from "./watch-stream.ts";
import { WatchStreams } from "./watch-streams.ts";

const page: { readonly document?: EventTarget & { readonly hidden: boolean } } & object =
  globalThis;

/** The live queries of one client. They pause while their tab is hidden, since all tabs share six connections. */
export class RemoteWatches {
  readonly status: Snapshots<LiveStatus> = new Snapshots<LiveStatus>({ isCurrent: true });
  readonly #requests: RetryingRequests;
  readonly #streams: WatchStreams;
  readonly #known = new Map<Reader, News>();
  /** The queries that have fallen behind, or have failed. */
  readonly #behind = new Set<Reader>();

  constructor(requests: RetryingRequests, path: string) {
    this.#requests = requests;
    this.#streams = new WatchStreams(requests, path);
  }

  /**
   * Follows a query until the returned function is called, and gives `onNews` all that is known after each change.
   * An answer that equals the one before it is the same object.
   */
  listen(call: Reader["call"], onNews: (news: News) => void): () => void {
    const tell = (news: News): void => {
      const before = this.#known.get(reader);
      if (before === undefined || before.failure !== undefined) return;
      const isSame = before.latest && news.latest && sameBytes(before.latest, news.latest);
      const known = { ...before, ...news, ...(isSame === true && { latest: before.latest }) };
      this.#known.set(reader, known);
      if (known.failure !== undefined) this.#streams.delete(reader);
      onNews(known);
      this.#note(reader);
    };
    const reader: Reader = { call, cutCount: 0, tell };
    const refusal = this.#refusalOf(call);
    this.#known.set(reader, {});
    page.document?.addEventListener("visibilitychange", this.#onVisibility);
    if (refusal === undefined) this.#start(reader);
    else tell({ failure: refusal, isCurrent: false });
    return () => {
      this.#known.delete(reader);
      this.#streams.delete(reader);
      this.#note(reader);
      if (this.#known.size > 0) return;
      page.document?.removeEventListener("visibilitychange", this.#onVisibility);
    };
  }

  /** Yields the encoded results of a query, until the signal aborts. The timeout applies to the first. */
  async *follow(call: Reader["call"], options: CallOptions): AsyncGenerator<Uint8Array, void> {
    const [timeless, waiters] = [networkScope(options.signal), new WaitQueue()];
    let first = this.#requests.scopeOf(options);
    let known: News = {};
    const leave = this.listen(call, (news) => {
      known = news;
      waiters.notify();
    });
    const what = (): string => `the first answer${known.reason ? ` (${known.reason})` : ""}`;
    try {
      for (let last: Uint8Array | undefined; timeless.isRunning;) {
        if (known.latest !== undefined && known.latest !== last) yield (last = known.latest);
        // oxlint-disable-next-line typescript/only-throw-error -- it is thrown as it was caught
        else if (known.failure !== undefined) throw known.failure;
        else {
          const isHidden = page.document?.hidden === true;
          const scope = isHidden || last !== undefined ? timeless : first;
          await scope.wait(what, (resolve, reject) => waiters.add(() => true, resolve, reject));
          if (isHidden) first = this.#requests.scopeOf(options);
        }
      }
    } catch (error) {
      if (timeless.isRunning) throw error;
    } finally {
      leave();
    }
  }

  #refusalOf(call: Reader["call"]): RaftError | undefined {
    const running = [...this.#known].filter(([, { failure }]) => failure === undefined);
    if (running.length >= watchCountMax) {
      return new RaftError("busy", `a client can follow ${watchCountMax} queries: end some first`);
    }
    const bytes = running.reduce((sum, [other]) => sum + other.call.data.length, call.data.length);
    const reason = "the arguments of a client's live queries have at most 384 KiB together";
    return bytes > bodyBytesUsual ? new RaftError("too_large", reason) : undefined;
  }

  readonly #onVisibility = (): void => {
    for (const [reader, { failure }] of this.#known) if (failure === undefined) this.#start(reader);
  };

  #start(reader: Reader): void {
    const isHidden = page.document?.hidden === true;
    this.#streams.delete(reader);
    if (!isHidden) this.#streams.add(reader);
    reader.tell(isHidden ? { isCurrent: false } : {});
  }

  #note(reader: Reader): void {
    if (this.#known.get(reader)?.isCurrent === false) this.#behind.add(reader);
    else this.#behind.delete(reader);
    this.status.update({ isCurrent: this.#behind.size === 0 });
  }
}
