import { ApiError } from "../api/error.ts";
import { adminTimeoutMsMax } from "../api/request.ts";
import { decodeRefusal } from "./decode.ts";
import { parseEndpoint } from "./endpoint-choice.ts";
import { download, type DownloadOptions, exchange, ExchangeError, type Reply } from "./exchange.ts";
import type { AttemptOptions, ClientRequest } from "./request.ts";
import { ClientRequests, serverTimeoutMs, unavailable } from "./requests.ts";

/** Adds the requests to one particular node. Only `Client` makes those, so the bundle of a store lacks them. */
export class NodeRequests extends ClientRequests {
  /** How long a server may take for a change in a call with `options`, in milliseconds. */
  serverTimeoutMsOf(options: AttemptOptions): number {
    return serverTimeoutMs(this.timeoutMsOf(options), adminTimeoutMsMax);
  }

  /** Sends a request to the node at `endpoint`, once. Rejects with any refusal. */
  async askOne(endpoint: string, request: ClientRequest, options: AttemptOptions): Promise<Reply> {
    const { signal } = options;
    const timeoutMs = this.timeoutMsOf(options);
    const call = { ...request, endpoint: parseEndpoint(endpoint), timeoutMs, signal };
    const reply = await this.attempt(call, timeoutMs);
    if (reply instanceof ApiError) throw reply;
    if (reply.status !== 200) throw decodeRefusal(reply);
    return reply;
  }

  /**
   * Sends a `GET` request that needs no leader to the node at `endpoint`, once. The node has `answerMs` to
   * answer, once its address is known.
   */
  async lookAt(
    endpoint: string,
    path: string,
    options: AttemptOptions & { readonly answerMs?: number | undefined },
  ): Promise<Reply> {
    const { signal, answerMs } = options;
    const wholeMs = this.timeoutMsOf(options);
    const timeoutMs = Math.min(wholeMs, answerMs ?? wholeMs);
    const call = { endpoint: parseEndpoint(endpoint), method: "GET", path } as const;
    try {
      const reply = await exchange(this.connections, { ...call, timeoutMs, wholeMs, signal });
      if (reply.status !== 200) throw decodeRefusal(reply);
      return reply;
    } catch (error) {
      if (!(error instanceof ExchangeError)) throw error;
      throw new ApiError("unavailable", error.message, { cause: error });
    }
  }

  /**
   * Reads the resource `path` of the node at `endpoint`, chunk by chunk. Gives up when nothing arrives for
   * the timeout of a call. Resolves with the length, or with undefined if the answer is not wanted.
   */
  async download(
    endpoint: string,
    path: string,
    take: (chunk: Uint8Array) => Promise<void>,
    options: AttemptOptions & Pick<DownloadOptions, "request" | "isWanted">,
  ): Promise<number | undefined> {
    const target = { endpoint: parseEndpoint(endpoint), path };
    const stallMs = this.timeoutMsOf(options);
    try {
      const copied = await download(this.connections, target, { ...options, stallMs }, take);
      if (copied.kind === "whole") return copied.bytes;
      if (copied.kind === "unwanted") return undefined;
      throw decodeRefusal(copied.reply);
    } catch (error) {
      throw error instanceof ExchangeError ? unavailable(error.message) : error;
    }
  }
}
