// The code of a handler of typed state, which only a program that makes one loads.
import type { IncomingHttpHeaders } from "node:http";
import { PassThrough, type Readable } from "node:stream";
import { ApiError } from "@quorate/client";
import {
  batchPath,
  decodeBatch,
  decodeCall,
  decodeWatchedCalls,
  progressHeader,
  QueryFields,
  RequestSignal,
  splitTarget,
  timeoutMsMax,
  timeoutMsOf,
  typedPaths,
} from "@quorate/client/internal";
import { none } from "@quorate/core";
import { type Warn, warnThrough } from "@quorate/node";
import { errorAnswer, headersOf, jsonAnswer, type WholeAnswer } from "../http/answer.ts";
import { serveBatch } from "../http/batch.ts";
import { eventsHead, streamHead } from "../http/event-stream.ts";
import { methodNotAllowed, refuseOtherThanJson } from "../http/refusal.ts";
import { type NodeRequest, type NodeResponse, serveNode, serveWeb } from "../mount/frameworks.ts";
import { bodyOf, checkBlindAccess, checkSameOrigin, forAWhile, whole } from "../mount/serving.ts";
import type { Visit, VisitAnswer } from "../mount/visit.ts";
import { type Asked, RemoteCalls, type Served } from "./calls.ts";
import { HiddenErrors } from "./hidden-errors.ts";
import { LiveStreams } from "./streams.ts";
import { bodyBytesMax, resultFor } from "./values.ts";

/** The end of a path that names a function. What precedes it is the path of the mount. */
const callPath = /(\/v1\/(?:call|query|session)\/)([^/]+)$/;

/** One call, which is a whole request or a part of a batch. */
interface CallRequest {
  /** With the query. */
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Uint8Array;
}

/** What the calls of one request share. */
type Shared = Pick<Asked, "request" | "found" | "signal">;

/** Turns the requests of remote clients into calls of typed state, and their results into answers. */
export class TypedHandler {
  readonly #served: Served;
  readonly #warn: Warn;
  readonly #hidden: HiddenErrors;
  readonly #calls: RemoteCalls;
  readonly #streams: LiveStreams;

  constructor(served: Served) {
    this.#served = served;
    this.#warn = warnThrough(served.options.onError);
    this.#hidden = new HiddenErrors(served.replicated.servable.definition, this.#warn);
    this.#calls = new RemoteCalls(served, this.#hidden);
    this.#streams = new LiveStreams(this.#hidden);
  }

  serveNode(request: NodeRequest, response: NodeResponse): Promise<void> {
    return serveNode(this.#answer, request, response).catch(this.#warn);
  }

  serveWeb(request: Request): Promise<Response> {
    return serveWeb(this.#answer, request);
  }

  readonly #answer = async (visit: Visit): Promise<VisitAnswer> => {
    const { origin = "" } = visit.headers;
    const isListed = this.#served.options.origins?.includes(origin) === true;
    const answer = await this.#route(visit, isListed).catch((thrown: unknown) =>
      // A request that is cut short fails too, through no fault of the server's.
      whole(
        errorAnswer(
          visit.signal.aborted
            ? new ApiError("aborted", "the client has left")
            : this.#hidden.errorFor(thrown, "write"),
        ),
      ),
    );
    const allowance = {
      "access-control-allow-origin": origin,
      "access-control-allow-credentials": "true",
    };
    // A busy client's connection might never be idle when a server closes those that are.
    const closing = visit.socket !== undefined &&
      visit.isClosing?.() !== false && { connection: "close" };
    return { ...answer, headers: { ...answer.headers, ...(isListed && allowance), ...closing } };
  };

  async #route(visit: Visit, isListed: boolean): Promise<VisitAnswer> {
    const { method, headers, target } = visit;
    const { path, query } = splitTarget(target);
    if (method === "GET" && path.endsWith("/readyz")) {
      return whole(
        this.#isReady()
          ? jsonAnswer(200, { status: "ready" })
          : jsonAnswer(503, { status: "not ready" }),
      );
    }
    if (!isListed) checkSameOrigin(headers);
    if (method === "OPTIONS") return whole(preflightAnswer(headers));
    if (method !== "POST") return whole(methodNotAllowed(method, ["POST"]));
    checkBlindAccess(this.#served.options.access, visit, "handler");
    refuseOtherThanJson(visit);
    const body = await bodyOf(visit, bodyBytesMax);
    const signal = new RequestSignal();
    visit.signal.addEventListener("abort", () => signal.abort(), { once: true });
    const shared = { request: visit.request, found: new Map(), signal };
    if (path.endsWith(batchPath)) return streamed(this.#batch(body, shared));
    const timeoutMs = timeoutMsOf(visit, timeoutMsMax);
    if (!path.endsWith(typedPaths.watch)) {
      return whole(await this.#call({ path: target, headers, body }, shared, timeoutMs));
    }
    const group = groupIn(query);
    const { events, bornAtMs } = await this.#streams.open(
      decodeWatchedCalls(body),
      async (call, ended, progress) =>
        this.#calls.follow(
          await this.#calls.admit({ ...shared, call, group, timeoutMs, signal: ended }),
          progress,
        ),
      progressHeader in headers,
    );
    // A client would open its next stream on the same connection, and so keep a server from closing.
    const lasting = forAWhile(events, visit.isClosing, bornAtMs);
    return { status: 200, headers: headersOf(streamHead, undefined), body: lasting };
  }

  #batch(body: Uint8Array, shared: Shared): Readable {
    const events = new PassThrough();
    serveBatch(decodeBatch(body), events, {
      answer: (request, timeoutMs, announce) => this.#call(request, shared, timeoutMs, announce),
      explain: (error) => this.#hidden.errorFor(error, "write"),
      // The client's window limits its commands, whose results have a limit too.
      mayBeLarge: ({ headers }) => !("x-quorate-session" in headers),
    }).catch((error: unknown) => error instanceof ApiError || this.#warn(error));
    return events;
  }

  async #call(
    request: CallRequest,
    shared: Shared,
    timeoutMs: number | undefined,
    announce?: () => Promise<void>,
  ): Promise<WholeAnswer> {
    const { path, query } = splitTarget(request.path);
    const [, resource, name] = callPath.exec(path) ?? [];
    if (name === undefined) {
      throw new ApiError(
        "unknown_path",
        `post to ${typedPaths.call}NAME, below the path of the handler`,
      );
    }
    const call = decodeCall(nameIn(name), request.body);
    const admitted = await this.#calls.admit({ ...shared, call, group: groupIn(query), timeoutMs });
    if (resource === typedPaths.session) {
      return jsonAnswer(200, await this.#calls.openSession(admitted));
    }
    if (resource === typedPaths.query && admitted.kind === "command") {
      return jsonAnswer(200, { isCommand: true });
    }
    const { status, json } = resultFor(
      call,
      await this.#calls.run(admitted, request.headers, announce),
    );
    return { ...jsonAnswer(status, null), body: `${json}\n` };
  }

  #isReady(): boolean {
    const { source } = this.#served;
    if (typeof source === "function") return true;
    if (!("propose" in source)) return source.inspector.isReady(false);
    const { state, leader } = source.status();
    return state === "running" && leader !== none;
  }
}

/** What a browser asks before it sends a request to another origin. */
function preflightAnswer(headers: IncomingHttpHeaders): WholeAnswer {
  return jsonAnswer(200, {}, undefined, {
    "access-control-allow-methods": "GET, POST",
    "access-control-allow-headers": headers["access-control-request-headers"] ?? "",
    "access-control-max-age": "600",
  });
}

function streamed(body: Readable): VisitAnswer {
  return { status: 200, headers: headersOf(eventsHead, undefined), body };
}

function groupIn(query: string): string {
  const fields = new QueryFields(query);
  const group = Buffer.from(fields.bytes("group") ?? "", "latin1").toString();
  fields.finish();
  return group;
}

function nameIn(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch (cause) {
    throw new ApiError("invalid_argument", "the name in the path is not percent-encoded UTF-8", {
      cause,
    });
  }
}
