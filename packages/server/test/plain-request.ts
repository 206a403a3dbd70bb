import { once } from "node:events";
import { type IncomingHttpHeaders, type IncomingMessage, request } from "node:http";
import { request as secureRequest, type RequestOptions } from "node:https";
import { buffer } from "node:stream/consumers";

/** An answer as it was on the wire. */
export interface PlainAnswer {
  readonly status: number | undefined;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

/** Sends a request with only the given headers and with its path as it is, and decompresses nothing. */
export async function plainRequest(
  url: string,
  options: RequestOptions = {},
  body?: string,
): Promise<PlainAnswer> {
  const send = url.startsWith("https:") ? secureRequest : request;
  const sent = send(url, { agent: false, ...options }).end(body);
  const [response] = (await once(sent, "response")) as [IncomingMessage];
  return { status: response.statusCode, headers: response.headers, body: await buffer(response) };
}
