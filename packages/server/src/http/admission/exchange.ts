import type { IncomingMessage, ServerResponse } from "node:http";
import {
  batchPath,
  RequestSignal,
  type Resource,
  resourceOf,
  splitTarget,
} from "@quorate/client/internal";

/** A request and its response, with what all who deal with it need to know. */
export interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly path: string;
  readonly query: string;
  /** What the path names, if anything. */
  readonly resource: Resource | { readonly kind: "batch" } | undefined;
  /** Aborted when the answer is sent, or the client is gone. */
  readonly signal: RequestSignal;
}

/** Creates the exchange for a request that has just arrived. */
export function exchangeOf(request: IncomingMessage, response: ServerResponse): Exchange {
  const { path, query } = splitTarget(request.url ?? "");
  const resource = path === batchPath ? ({ kind: "batch" } as const) : resourceOf(path);
  return { request, response, path, query, resource, signal: new RequestSignal() };
}
