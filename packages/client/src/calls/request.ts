import type { CallOptions } from "@quorate/runtime";
import { utf8 } from "../api/utf8.ts";
import type { Need } from "./endpoint-choice.ts";
import type { Exchange, Reply } from "./transport.ts";

/** A request that any suitable node can serve. */
export interface ClientRequest extends Pick<
  Exchange,
  "method" | "path" | "headers" | "body" | "lane" | "replyBytesMax"
> {
  readonly need: Need;
  /** Replaces `attemptMs` of the client. */
  readonly attemptMs?: number;
  /**
   * Whether it may be repeated even if an attempt may have had an effect. A read always may.
   *
   * @default false
   */
  readonly isRepeatable?: boolean;
  /** Whether it changes nothing. @default if it is a `GET` */
  readonly isRead?: boolean;
  /** Whether it may be one of the requests of a batch. @default false */
  readonly isBatchable?: boolean;
  /** Whether it is a write of a lock, a leader or a job, which go on under overload. @default false */
  readonly isEssential?: boolean;
}

/** Whether `request` changes nothing. */
export function isRead(request: ClientRequest): boolean {
  return request.isRead ?? request.method === "GET";
}

/** Whether `request` may be sent again while an earlier attempt may still have an effect. */
export function isRepeatable(request: ClientRequest): boolean {
  return request.isRepeatable === true || isRead(request);
}

/** Enough for the largest page or result, if every byte takes six in JSON. */
export const resultBytesMax: number = 64 * 1024 * 1024;

/** How many bytes are put together in one request, at most. Proxies often refuse more than 1 MiB. */
export const bodyBytesUsual: number = 512 * 1024;

/**
 * Whether `status` refuses a `POST` as such. A proxy that passes only some requests cannot be told from a
 * server of 0.2.0, which lacks batches and shared streams.
 */
export function lacksResource(status: number): boolean {
  return status === 403 || status === 404 || status === 405;
}

/** Remembers for a while that a server has lacked a resource. It may be upgraded at any time. */
export class OldServers {
  #knownUntil = -Infinity;

  get areKnown(): boolean {
    return performance.now() < this.#knownUntil;
  }

  note(): void {
    this.#knownUntil = performance.now() + 10_000;
  }
}

/** Options for one call. */
export interface AttemptOptions {
  readonly signal?: CallOptions["signal"];
  readonly timeoutMs?: number | undefined;
  /** Hears of every attempt that fails or is overdue. */
  readonly onFailure?: (reason: string) => void;
}

/** A response, and the node that it is from. */
export interface Served extends Reply {
  readonly endpoint: URL;
}

/** The body of a request with JSON. */
export function jsonBody(value: object): Uint8Array {
  return utf8.encode(JSON.stringify(value));
}
