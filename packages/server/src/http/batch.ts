import type { ServerResponse } from "node:http";
import type { Writable } from "node:stream";
import { setImmediate as nextIteration } from "node:timers/promises";
import { ApiError } from "@quorate/client";
import {
  answerEvent,
  apiErrorOf,
  type BatchedRequest,
  methods,
  progressEvents,
  progressHeader,
  resourceOf,
  splitTarget,
  type StoreResource,
  timeoutMsMax,
  timeoutMsOf,
} from "@quorate/client/internal";
import { shortened } from "@quorate/core";
import { errorAnswer, type HttpAnswer } from "./answer.ts";
import { eventsHead, isOpen, sendEvents } from "./event-stream.ts";

/** How many requests of a batch whose answers may be large are in progress, or wait to be read. */
const largeCountMax = 64;
/** For how long the queries of a batch may run before the event loop turns, in milliseconds. */
const sliceMs = 4;

const kinds = [
  "keys",
  "transaction",
  "increment",
  "expire",
  "leases",
  "lease",
  "renewal",
  "history",
] as const;

/** A resource whose answers are whole, and JSON. */
export type BatchedResource = StoreResource & { readonly kind: (typeof kinds)[number] };

/** What a batch needs of its server. */
export interface BatchDeps {
  /** Lets in a request as if it had come by itself, or throws. Returns what to call when it is over. */
  admit(request: BatchedRequest): () => void;
  /** `timeoutMs` is what is left of its own timeout, if it has one. */
  answer(
    resource: BatchedResource,
    request: BatchedRequest & { readonly query: string },
    timeoutMs: number | undefined,
  ): Promise<HttpAnswer>;
  explain(error: ApiError): ApiError;
}

/** Carries out the store's `requests`, as `serveBatch` does. */
export function answerBatch(
  requests: readonly BatchedRequest[],
  response: ServerResponse,
  deps: BatchDeps,
): HttpAnswer {
  const body = (): Promise<void> =>
    serveBatch(requests, response, {
      ...deps,
      answer: (request, timeoutMs) => answerOne(request, timeoutMs, deps),
      // Renewals must not wait behind others, and their answers are small.
      mayBeLarge: ({ method }) => method !== "PUT",
    });
  return { ...eventsHead, body };
}

/** How the requests of a batch are served. */
interface BatchService extends Partial<Omit<BatchDeps, "answer">> {
  /**
   * `timeoutMs` is what is left of the request's own timeout, if it has one. Work that may block the event loop, or
   * have a large answer, first waits for `announce`. That tells a client who wants to know that the work begins, and
   * resolves once the news has left the process, and the request's turn has come.
   */
  answer(
    request: BatchedRequest,
    timeoutMs: number | undefined,
    announce: () => Promise<void>,
  ): Promise<HttpAnswer>;
  mayBeLarge(request: BatchedRequest): boolean;
}

/**
 * Carries out `requests` independently of one another, and writes each answer to `events` as soon as it is there.
 * Rejects afterwards if one of them has met a defect.
 */
export async function serveBatch(
  requests: readonly BatchedRequest[],
  events: Writable,
  service: BatchService,
): Promise<void> {
  const beganAt = performance.now();
  const nextTurn = turnsOf(events);
  let defect: ApiError | undefined;
  const serve = async (request: BatchedRequest, place: number): Promise<void> => {
    let leave: (() => void) | undefined;
    let answer: HttpAnswer;
    try {
      leave = service.admit?.(request);
      const timeoutMs = timeoutMsOf(request, timeoutMsMax);
      const leftMs = timeoutMs && Math.max(1, Math.ceil(timeoutMs - (performance.now() - beganAt)));
      const announce = async (): Promise<void> => {
        if (progressHeader in request.headers) {
          await sendEvents(events, `event: ${progressEvents.begun}\nid: ${place}\ndata: {}\n\n`);
          await nextIteration();
        }
        await nextTurn();
      };
      answer = await service.answer(request, leftMs, announce);
    } catch (thrown) {
      const error = apiErrorOf(thrown, request.method === "GET" ? "read" : "write");
      if (error.code === "internal") defect = error;
      answer = errorAnswer(service.explain?.(error) ?? error);
    }
    const { status, headers, body } = answer;
    const isReplay = "x-quorate-replayed" in headers;
    const json = typeof body === "string" ? body : "{}";
    await sendEvents(events, answerEvent({ request: place, status, isReplay, json }));
    leave?.();
  };
  // Each request waits for admission by itself.
  events.setMaxListeners(0);
  const all = [...requests.entries()];
  const large = all.filter(([, request]) => service.mayBeLarge(request)).values();
  const serveLarge = async (): Promise<void> => {
    for (const [place, request] of large) if (isOpen(events)) await serve(request, place);
  };
  await Promise.all([
    ...all.filter(([, each]) => !service.mayBeLarge(each)).map(([at, each]) => serve(each, at)),
    ...Array.from({ length: Math.min(largeCountMax, all.length) }, serveLarge),
  ]);
  events.end();
  if (defect !== undefined) throw defect;
}

/**
 * Returns a function that resolves for one caller after another, and only while `events` has room. So a batch whose
 * reader does not read holds few answers, and one of many queries leaves the replica its time.
 */
function turnsOf(events: Writable): () => Promise<void> {
  let last = Promise.resolve();
  let sliceAt = performance.now();
  const turn = async (): Promise<void> => {
    // Meanwhile, the request before this one writes its answer, unless that comes from another host.
    await new Promise((resolve) => process.nextTick(resolve));
    if (performance.now() - sliceAt >= sliceMs) {
      await nextIteration();
      sliceAt = performance.now();
    }
    if (events.writableNeedDrain) await sendEvents(events, "");
  };
  return () => (last = last.then(turn));
}

function answerOne(
  request: BatchedRequest,
  timeoutMs: number | undefined,
  deps: BatchDeps,
): Promise<HttpAnswer> {
  const { method } = request;
  const { path, query } = splitTarget(request.path);
  const resource = resourceOf(path);
  if (!isBatched(resource) || method === "HEAD" || !methods[resource.kind].includes(method)) {
    const allowed =
      "/v1/kv, /v1/transaction, /v1/increment, /v1/expire, /v1/leases and /v1/history";
    throw new ApiError(
      "invalid_argument",
      `a batch has no ${shortened(method)} ${shortened(path)}: it is for ${allowed}`,
    );
  }
  return deps.answer(resource, { ...request, query }, timeoutMs);
}

/** Whether a batch may have requests for `resource`. */
export function isBatched(resource: ReturnType<typeof resourceOf>): resource is BatchedResource {
  return kinds.some((kind) => kind === resource?.kind);
}
