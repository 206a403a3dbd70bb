import type { CallOptions } from "@quorate/runtime";
import type { Need } from "./endpoint-choice.ts";
import type { Exchange, Reply } from "./exchange.ts";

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
}

/** Options for one call. */
export interface AttemptOptions {
  readonly signal?: CallOptions["signal"];
  readonly timeoutMs?: number | undefined;
}

/** A response, and the node that it is from. */
export interface Served extends Reply {
  readonly endpoint: URL;
}

/** The body of a request with JSON. */
export function jsonBody(value: object): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}
