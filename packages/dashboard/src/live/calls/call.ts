import { besidePage } from "../../parts/served.ts";
import { trusted } from "./decode.ts";
import { checkCount, keepToken, leave, login, token } from "./token.ts";

/** An error as the HTTP interface tells it. */
export interface ErrorJson {
  readonly code: string;
  readonly message: string;
  /** `unknown`: a write may have taken effect, or may yet. */
  readonly outcome: "not-applied" | "unknown";
}

/** A request that was refused, or not answered. */
export class CallError extends Error implements ErrorJson {
  readonly code: string;
  readonly outcome: ErrorJson["outcome"];
  /** The HTTP status; 0 if there is none. */
  readonly status: number;

  constructor({ code, message, outcome }: ErrorJson, status = 0) {
    super(message);
    this.code = code;
    this.outcome = outcome;
    this.status = status;
  }
}

/** `thrown` if it tells of a request. Whatever else `fetch` throws means that no answer came. */
export function callErrorOf(thrown: unknown): CallError {
  if (thrown instanceof CallError) return thrown;
  return new CallError({ code: "no_answer", message: "no answer came", outcome: "unknown" });
}

/** Sends a request with the tab's tokens: a POST if it has a body. Throws unless it is granted. */
export async function request(
  path: string,
  signal: AbortSignal,
  body?: object,
  more?: HeadersInit,
): Promise<Response> {
  const sent = login.peek();
  try {
    return await send(path, signal, body, sent && `Bearer ${sent}`, more);
  } catch (error) {
    if (!(error instanceof CallError) || !isDenial(error) || sent !== login.peek()) throw error;
    if (error.status === 401 && sent !== undefined) leave("login");
    // The stream of the group tells whether only this request was refused, or the viewer.
    else if (error.code !== "permission_denied" && !path.startsWith("v1/group")) {
      checkCount.value += 1;
    }
    throw error;
  }
}

/** Whether the node wants other credentials, so that to ask again is of no use. */
export function isDenial({ status }: CallError): boolean {
  return status === 401 || status === 403;
}

/** Logs this tab in as a user of the store. Throws unless it is granted. */
export async function logIn(user: string, password: string): Promise<void> {
  const pair = new TextEncoder().encode(`${user}:${password}`).toBase64();
  const signal = AbortSignal.timeout(usualTimeoutMs + 2000);
  const response = await send("v1/login", signal, undefined, `Basic ${pair}`);
  keepToken(trusted<{ token: string }>(await response.text()).token, "login");
}

async function send(
  path: string,
  signal: AbortSignal,
  body: object | undefined,
  who: string | undefined,
  more?: HeadersInit,
): Promise<Response> {
  const headers = new Headers(more);
  if (who !== undefined) headers.set("x-quorate-login", who);
  const bearer = token.peek();
  if (bearer !== undefined) headers.set("authorization", `Bearer ${bearer}`);
  if (body !== undefined) headers.set("content-type", "application/json");
  const post = body && { method: "POST", body: JSON.stringify(body) };
  const usual = { cache: "no-store", redirect: "manual" } as const;
  const response = await fetch(besidePage(path), { ...post, ...usual, headers, signal });
  if (response.type === "opaqueredirect") {
    const message = "the request was redirected, probably to a login";
    throw new CallError({ code: "forbidden", message, outcome: "not-applied" }, 403);
  }
  if (response.ok) return response;
  throw new CallError(errorIn(await response.text(), response.status), response.status);
}

function errorIn(text: string, status: number): ErrorJson {
  try {
    const error = trusted<ErrorJson>(text);
    if (typeof error.code === "string" && typeof error.message === "string") return error;
  } catch {
    // A proxy answers with a page of its own.
  }
  return { code: "bad_answer", message: `the answer has status ${status}`, outcome: "unknown" };
}

/**
 * A name by which the group recognizes a write.
 *
 * A browser, a proxy or the viewer repeats a request whose answer is lost. So every action either has such a
 * name, which it keeps until it is answered, or asks for a result and not for a step: "node 2 leads" can be
 * repeated, and "another node leads" cannot.
 */
export function newWriteId(): string {
  return crypto.getRandomValues(new Uint8Array(12)).toBase64();
}

/** How long a node works on a request that does not say otherwise, in milliseconds. */
const usualTimeoutMs = 10_000;

/** Asks the node for JSON. Waits a little longer than the node does, whose error says more. */
export async function call<T>(
  path: string,
  signal: AbortSignal,
  body?: { readonly timeoutMs?: number; readonly [field: string]: unknown },
  headers?: HeadersInit,
): Promise<T> {
  const deadline = new Deadline(signal, (body?.timeoutMs ?? usualTimeoutMs) + 2000);
  try {
    return trusted<T>(await (await request(path, deadline.signal, body, headers)).text());
  } finally {
    deadline.end();
  }
}

/** A signal that is aborted with another one, or after a time. */
export class Deadline {
  readonly #own = new AbortController();
  readonly #timeoutMs: number;
  #timer: ReturnType<typeof setTimeout> | undefined;
  readonly signal: AbortSignal = this.#own.signal;

  constructor(outer: AbortSignal, timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
    this.renew();
    if (outer.aborted) this.end();
    else outer.addEventListener("abort", () => this.end(), { signal: this.signal });
  }

  /** Lets the time begin again. */
  renew(): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.end(), this.#timeoutMs);
  }

  /** Aborts now, and leaves neither timer nor listener behind. */
  end(): void {
    clearTimeout(this.#timer);
    this.#own.abort();
  }
}
