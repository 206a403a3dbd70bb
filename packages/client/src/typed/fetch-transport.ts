import { isError, messageOf, RaftError, shown } from "@quorate/core";
import { whenAborted } from "@quorate/runtime";
import { Timeout } from "../calls/timeout.ts";
import { type Exchange, ExchangeError, type Reply, type Transport } from "../calls/transport.ts";

/** With these, Node.js says that no connection came about. A browser does not tell. */
const unsentCodes: readonly unknown[] = ["ECONNREFUSED", "ENOTFOUND", "EAI_AGAIN"];

/**
 * Parses the URL of a handler, which may be relative in a browser. Endpoints are named and told apart by their
 * `origin`, so this one's includes the path. Throws `invalid_options`.
 */
export function parseHandlerUrl(text: string): URL {
  const page: { readonly location?: { readonly href: string } } & object = globalThis;
  const url = typeof text === "string" ? URL.parse(text, page.location?.href) : null;
  const isHttp = url?.protocol === "http:" || url?.protocol === "https:";
  if (!isHttp || url.href !== url.origin + url.pathname) {
    const rule =
      "must be the URL at which the handler is mounted, such as https://example.com/stock";
    throw new RaftError("invalid_options", `an endpoint ${rule}: got ${shown(text)}`);
  }
  return Object.defineProperty(url, "origin", { value: url.href.replace(/\/$/, "") });
}

/** The transport over `send`, which works as `fetch` does. Every request has the headers in `common`. */
export function fetchTransport(
  send: typeof fetch,
  common: Readonly<Record<string, string>>,
): Transport {
  return {
    exchange: (call) => exchange(send, { ...call, headers: { ...common, ...call.headers } }),
    sleep: (ms) => new Promise((resolve) => void new Timeout(ms, resolve)),
    isClosed: () => false,
  };
}

async function exchange(send: typeof fetch, call: Exchange): Promise<Reply> {
  const { endpoint, method, timeoutMs, wholeMs = timeoutMs, onOverdue } = call;
  if (call.signal?.aborted === true) throw new ExchangeError("aborted by the caller", false);
  const abort = new AbortController();
  const giveUp = (reason: string) => () => abort.abort(new Error(reason));
  const after = (ms: number, act = giveUp(`no answer within ${Math.round(ms)} ms`)): Timeout =>
    new Timeout(ms, act);
  const timeouts = [after(wholeMs), ...(timeoutMs < wholeMs ? [after(timeoutMs, onOverdue)] : [])];
  const unlisten = call.signal && whenAborted(call.signal, giveUp("aborted by the caller"));
  try {
    const response = await send(endpoint.origin + call.path, {
      method,
      headers: { ...call.headers },
      body: call.body ?? null,
      redirect: "error",
      signal: abort.signal,
    });
    const head = { method, status: response.status, headers: Object.fromEntries(response.headers) };
    if (!(call.isStreamed ?? call.lane === "stream") || head.status !== 200 || !response.body) {
      return { ...head, body: new Uint8Array(await response.arrayBuffer()) };
    }
    const stream = Object.assign(chunksOf(response.body), { destroy: () => abort.abort() });
    return { ...head, body: new Uint8Array(0), stream };
  } catch (error) {
    const cause = isError(error) && isError(error.cause) ? error.cause : undefined;
    const isUnsent = cause !== undefined && "code" in cause && unsentCodes.includes(cause.code);
    throw new ExchangeError(cause?.message || messageOf(error), !isUnsent);
  } finally {
    for (const timeout of timeouts) timeout.cancel();
    unlisten?.();
  }
}

/** Not every browser can iterate over a stream. */
async function* chunksOf(body: ReadableStream<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  const reader = body.getReader();
  for (let read; !(read = await reader.read()).done;) yield read.value;
}
