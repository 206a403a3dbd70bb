import { asError, assert, type NodeId, type Outcome, RaftError } from "@quorate/core";
import { type Clock, Deadlines, encodeAnswer, replyTo, RequestTable } from "@quorate/runtime";
import {
  type Call,
  decodeCall,
  decodeCallResult,
  encodeCall,
  forwardTimeoutMsMax,
  type Frame,
  type FrameType,
} from "@quorate/wire";
import { type RequestHandler, type RequestKind, unknownKindWords } from "../api/ports.ts";
import { Flow } from "./fair-queue.ts";
import type { Session } from "./session.ts";

/** The kinds of requests. Their numbers in `FORMAT.md` are positions in this list plus one. */
const kinds: readonly RequestKind[] = ["route", "overview", "backup", "drain"];

/**
 * How many requests to one host may be pending, and how many from it may be handled, at a time. The limit
 * bounds memory, and its value is empirical.
 */
const requestCountMax = 65_536;

/**
 * A request or an answer of at least this many bytes has a queue apart from the small ones, which therefore
 * do not wait behind it. The value is empirical.
 */
const largeBytesMin = 8192;

/** The state of one session, apart from the requests that await its answers. */
interface Pending {
  /** The send queues, by the number of the method. The number is negated for large frames. */
  readonly flows: Map<number, Flow>;
  /** How many requests of the other host are being handled. */
  handledCount: number;
}

/**
 * Remote procedure calls between hosts, outside any Raft group. They carry routed calls, status reports,
 * backups and drains, over the *session* that two hosts share for all their traffic.
 *
 * A request is handled at most once, since it is sent once, and a session delivers no frame twice. It fails
 * at its deadline, or when its session ends. A failure says whether the request is known to have had no
 * effect, so that the caller can tell whether a retry is safe.
 */
export class HostRequests {
  readonly #id: NodeId;
  readonly #deadlines: Deadlines;
  readonly #sessionOf: (host: NodeId) => Session | undefined;
  readonly #handlers = new Map<RequestKind, RequestHandler>();
  readonly #pending = new WeakMap<Session, Pending>();
  readonly #asked: RequestTable<Session | "self">;

  /** `sessionOf` gives the session with a host that is alive. */
  constructor(id: NodeId, clock: Clock, sessionOf: (host: NodeId) => Session | undefined) {
    this.#id = id;
    this.#deadlines = new Deadlines(clock, (work) => work());
    this.#asked = new RequestTable(clock, this.#deadlines);
    this.#sessionOf = sessionOf;
  }

  /** See `Requests.serve`. */
  serve(kind: RequestKind, handler: RequestHandler): void {
    this.#handlers.set(kind, handler);
  }

  /** See `Requests.ask`. */
  ask(to: NodeId, kind: RequestKind, payload: Uint8Array, wantedMs: number): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      if (!(wantedMs > 0)) throw new RaftError("unavailable", `no time is left to ask host ${to}`);
      const timeoutMs = Math.min(wantedMs, forwardTimeoutMsMax);
      const requestId = this.#asked.newId();
      const call = { requestId, method: kinds.indexOf(kind) + 1, payload, timeoutMs };
      const sent = to === this.#id ? undefined : this.#send(to, call);
      this.#asked.add(sent?.session ?? "self", call, {
        onAnswer: replyTo(resolve, reject),
        onLost: reject,
        onDeadline: () => {
          sent?.withdraw();
          reject(new RaftError("deadline_exceeded", `host ${to} did not answer in time`));
        },
      });
      if (sent !== undefined) return;
      void this.#handle(to, call).then((answer) => this.#asked.settle("self", requestId, answer));
    });
  }

  /** Takes a request, or an answer whose `mark` is 1 if it failed without effect. Throws `malformed`. */
  onFrame(session: Session, mark: number, { type, payload }: Frame): void {
    if (type === "call") void this.#answer(session, decodeCall(payload));
    if (type !== "call-result") return;
    const result = decodeCallResult(payload);
    const outcome: Outcome = mark === 1 ? "not-applied" : "unknown";
    const answer = result.ok
      ? result.result
      : new RaftError(result.code, result.message, { leader: result.leader, outcome });
    this.#asked.settle(session, result.requestId, answer);
  }

  /** Fails the pending requests of `session`, which has ended. */
  onEnded(session: Session, reason: string): void {
    const message = `the link to host ${session.peer} ended before it answered: ${reason}`;
    this.#asked.fail(session, new RaftError("leadership_lost", message));
  }

  /** Handles no more requests. Call this once all sessions have ended. */
  close(): void {
    this.#handlers.clear();
    this.#asked.close(
      new RaftError("stopped", "the host was closed while the request was pending"),
    );
    this.#deadlines.clear();
  }

  /** Sends `call`. Throws `unavailable` if there is no session, or too much waits for it. */
  #send(to: NodeId, call: Call): { readonly session: Session; withdraw(): void } {
    const session = this.#sessionOf(to);
    if (session === undefined) throw new RaftError("unavailable", `host ${to} cannot be reached`);
    const isBelowLimit = this.#asked.countOf(session) < requestCountMax;
    const withdraw = isBelowLimit && this.#post(session, "call", call.method, encodeCall(call), 0);
    if (withdraw) return { session, withdraw };
    throw new RaftError("unavailable", `too much waits for host ${to}: try again later`);
  }

  async #answer(session: Session, call: Call): Promise<void> {
    const { requestId, method } = call;
    const pending = this.#pendingOf(session);
    const result =
      pending.handledCount++ < requestCountMax
        ? await this.#handle(session.peer, call)
        : new RaftError("busy", `host ${this.#id} handles too many requests: try again later`);
    assert(pending.handledCount > 0, "a request that is answered was counted");
    pending.handledCount--;
    const mark = result instanceof RaftError && result.outcome === "not-applied" ? 1 : 0;
    this.#post(session, "call-result", method, encodeAnswer(requestId, result), mark);
  }

  async #handle(from: NodeId, call: Call): Promise<Uint8Array | RaftError> {
    const kind = kinds[call.method - 1];
    if (kind === undefined) {
      return new RaftError("unavailable", `host ${this.#id} ${unknownKindWords} now`);
    }
    const handler = this.#handlers.get(kind);
    if (handler === undefined) {
      return new RaftError("unavailable", `host ${this.#id} is starting or stopping`);
    }
    try {
      return await handler(from, call.payload, call.timeoutMs);
    } catch (error) {
      if (error instanceof RaftError) return error;
      const message = `host ${this.#id} failed to answer: ${asError(error).message}`;
      return new RaftError("stopped", message, { cause: error });
    }
  }

  /**
   * Queues a request or an answer. Returns a function that drops the frame if it has not left, or undefined
   * if it was dropped at once.
   */
  #post(
    session: Session,
    type: FrameType,
    method: number,
    chunks: readonly Uint8Array[],
    mark: number,
  ): (() => void) | undefined {
    const { flows } = this.#pendingOf(session);
    const bytes = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
    const key = bytes < largeBytesMin ? method : -method;
    const flow = flows.get(key) ?? new Flow();
    flows.set(key, flow);
    const route = { group: 0, from: mark, to: 0 };
    const parcel = { route, type, chunks, skippedBytes: 0, bytes };
    if (!session.send(flow, parcel)) return undefined;
    // A request that has expired is among the oldest, so a long queue is not searched to its end.
    return () => session.withdraw(flow, (waiting) => waiting === parcel, 256);
  }

  #pendingOf(session: Session): Pending {
    let pending = this.#pending.get(session);
    if (pending === undefined) {
      pending = { flows: new Map(), handledCount: 0 };
      this.#pending.set(session, pending);
    }
    return pending;
  }
}
