import { at, type RaftError } from "@quorate/core";
import type { Call } from "@quorate/wire";
import type { Clock } from "../api/ports.ts";
import type { DeadlineKey, Deadlines } from "../time/deadlines.ts";
import { LazyMap } from "../time/lazy-collections.ts";

/** Identifies a request to a peer, uniquely within one run of its sender. At least 1. */
export type RequestId = number;

/** Waits for the answer to one request. At most one of its functions is called, and only once. */
export interface Asker {
  /** Takes the result, or the peer's error. The wait for it began at `since`. */
  onAnswer(answer: Uint8Array | RaftError, since: number): void;
  /** No answer can come, since the connection was lost or the table was closed. */
  onLost?(error: RaftError): void;
  /** The timeout of the call has passed. Without this function, the request has no deadline. */
  onDeadline?(): void;
  /**
   * Marks a question that is repeated until it is answered. Only so many of the latest are kept for
   * the peer. An answer also ends the earlier ones, and its wait began with the first of those.
   */
  readonly repeatCountMax?: number;
}

interface Pending {
  readonly method: number;
  readonly asker: Asker;
  readonly sentAt: number;
  readonly deadline: DeadlineKey | undefined;
}

/** The requests that wait for an answer, by the peer that was asked. */
export class RequestTable<Peer> {
  readonly #clock: Pick<Clock, "now">;
  readonly #deadlines: Deadlines;
  /** The requests to each peer, the oldest first. */
  readonly #pending = new LazyMap<Peer, Map<RequestId, Pending>>();
  #lastId: RequestId;

  constructor(clock: Pick<Clock, "now">, deadlines: Deadlines, lastId: RequestId = 0) {
    this.#clock = clock;
    this.#deadlines = deadlines;
    this.#lastId = lastId;
  }

  /** Ids must rise in small steps, since the `SeenRequests` of released members rely on that. */
  newId(): RequestId {
    return ++this.#lastId;
  }

  /** How many requests wait for `peer`: those of `method`, or all. */
  countOf(peer: Peer, method?: number): number {
    if (method === undefined) return this.#pending.get(peer)?.size ?? 0;
    return this.#idsOf(peer, method).length;
  }

  /** Lets `asker` wait for the answer to `call`. The caller sends the call. */
  add(to: Peer, call: Omit<Call, "payload">, asker: Asker): void {
    const { requestId, method, timeoutMs } = call;
    const sentAt = this.#clock.now();
    if (asker.repeatCountMax !== undefined) {
      const ids = this.#idsOf(to, method);
      if (ids.length >= asker.repeatCountMax) this.remove(to, at(ids, 0));
    }
    const onDeadline = (): void => this.remove(to, requestId)?.asker.onDeadline?.();
    const deadline = asker.onDeadline && this.#deadlines.add({ onDeadline }, timeoutMs, sentAt);
    const requests = this.#pending.get(to) ?? new Map<RequestId, Pending>();
    this.#pending.set(to, requests.set(requestId, { method, asker, sentAt, deadline }));
  }

  /** Hands `answer` to its asker. It is ignored unless that request still waits for `from`. */
  settle(from: Peer, requestId: RequestId, answer: Uint8Array | RaftError): void {
    const request = this.remove(from, requestId);
    if (request === undefined) return;
    let since = request.sentAt;
    if (request.asker.repeatCountMax !== undefined) {
      for (const id of this.#idsOf(from, request.method)) {
        if (id < requestId) since = Math.min(since, this.remove(from, id)?.sentAt ?? since);
      }
    }
    request.asker.onAnswer(answer, since);
  }

  /** Ends a request without telling its asker, and returns it if it was still waiting. */
  remove(peer: Peer, requestId: RequestId): Pending | undefined {
    const requests = this.#pending.get(peer);
    const request = requests?.get(requestId);
    requests?.delete(requestId);
    if (requests?.size === 0) this.#pending.delete(peer);
    this.#deadlines.remove(request?.deadline);
    return request;
  }

  /** Ends the requests of `method` to `peer` without telling their askers. */
  removeAll(peer: Peer, method: number): void {
    for (const id of this.#idsOf(peer, method)) this.remove(peer, id);
  }

  /** Ends the requests to `peer` with `error`, since their answers can no longer come. */
  fail(peer: Peer, error: RaftError): void {
    for (const id of this.#idsOf(peer)) this.remove(peer, id)?.asker.onLost?.(error);
  }

  /** Ends all requests with `error`. */
  close(error: RaftError): void {
    for (const peer of [...this.#pending.keys()]) this.fail(peer, error);
  }

  #idsOf(peer: Peer, method?: number): RequestId[] {
    const ids: RequestId[] = [];
    this.#pending.get(peer)?.forEach((request, id) => {
      if (method === undefined || request.method === method) ids.push(id);
    });
    return ids;
  }
}
