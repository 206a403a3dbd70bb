import type { ServerResponse } from "node:http";
import { ApiError } from "@quorate/client";
import {
  answerEvent,
  apiErrorOf,
  type BatchedRequest,
  methods,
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

/** Carries out `requests` independently of one another, and sends each answer as soon as it is there. */
export function answerBatch(
  requests: readonly BatchedRequest[],
  response: ServerResponse,
  deps: BatchDeps,
): HttpAnswer {
  const beganAt = performance.now();
  let defect: ApiError | undefined;
  const serve = async (request: BatchedRequest, place: number): Promise<void> => {
    let leave: (() => void) | undefined;
    let answer: HttpAnswer;
    try {
      leave = deps.admit(request);
      answer = await answerOne(request, performance.now() - beganAt, deps);
    } catch (thrown) {
      const error = deps.explain(apiErrorOf(thrown, request.method === "GET" ? "read" : "write"));
      if (error.code === "internal") defect = error;
      answer = errorAnswer(error);
    }
    const { status, headers, body } = answer;
    const isReplay = "x-quorate-replayed" in headers;
    const json = typeof body === "string" ? body : "{}";
    await sendEvents(response, answerEvent({ request: place, status, isReplay, json }));
    leave?.();
  };
  const body = async (): Promise<void> => {
    // Each request waits for admission by itself.
    response.setMaxListeners(0);
    const all = [...requests.entries()];
    const large = all.filter(([, request]) => mayBeLarge(request)).values();
    const serveLarge = async (): Promise<void> => {
      for (const [place, request] of large) if (isOpen(response)) await serve(request, place);
    };
    await Promise.all([
      ...all.filter(([, each]) => !mayBeLarge(each)).map(([place, each]) => serve(each, place)),
      ...Array.from({ length: Math.min(largeCountMax, all.length) }, serveLarge),
    ]);
    response.end();
    if (defect !== undefined) throw defect;
  };
  return { ...eventsHead, body };
}

function answerOne(
  request: BatchedRequest,
  waitedMs: number,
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
  const timeoutMs = timeoutMsOf(request, timeoutMsMax);
  const leftMs = timeoutMs && Math.max(1, Math.ceil(timeoutMs - waitedMs));
  return deps.answer(resource, { ...request, query }, leftMs);
}

/** Whether a batch may have requests for `resource`. */
export function isBatched(resource: ReturnType<typeof resourceOf>): resource is BatchedResource {
  return kinds.some((kind) => kind === resource?.kind);
}

/** Renewals must not wait behind others, and their answers are small. */
function mayBeLarge({ method }: BatchedRequest): boolean {
  return method !== "PUT";
}
