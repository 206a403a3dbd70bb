// What all handlers in an application's server do with a visit.
import type { IncomingHttpHeaders } from "node:http";
import { finished, PassThrough, type Readable } from "node:stream";
import { ApiError } from "@quorate/client";
import { checkHost } from "../http/admission/host.ts";
import { bytesOf, headersOf, type WholeAnswer } from "../http/answer.ts";
import type { Visit, VisitAnswer } from "./visit.ts";

/** `answer`, as a framework is given it. */
export function whole(answer: WholeAnswer): VisitAnswer {
  const body = bytesOf(answer);
  return { status: answer.status, headers: headersOf(answer, body.length), body };
}

/** Reads the body. Rejects with `too_large`. */
export async function bodyOf(visit: Visit, bytesMax: number): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of visit.body()) {
    bytes += chunk.length;
    if (bytes > bytesMax) {
      throw new ApiError("too_large", `the body has more than ${bytesMax} bytes`);
    }
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/**
 * How long a stream of events lasts, in milliseconds. Then the visitor asks again, and so does the handler ask
 * the application. Where it cannot be seen that the server closes, this is also how long a stream delays that.
 */
const lifeMs = { seen: 30_000, unseen: 5000 };
/** How often to look whether the server closes, in milliseconds: it has no event for that. */
const lookMs = 200;

/** `events` until their time is over, or `isClosing`. What is cut off of the last one is never dispatched. */
export function forAWhile(
  events: Readable,
  isClosing: (() => boolean) | undefined,
  bornAtMs?: () => number,
): Readable {
  const passed = new PassThrough();
  const startMs = performance.now();
  const ageMsMax = isClosing === undefined ? lifeMs.unseen : lifeMs.seen;
  const timer = setInterval(() => {
    const ageMs = performance.now() - (bornAtMs?.() ?? startMs);
    if (ageMs < ageMsMax && isClosing?.() !== true) return;
    // A visitor who does not read would hold the connection.
    if (passed.writableEnded) return void passed.destroy();
    events.unpipe(passed);
    passed.end();
  }, lookMs).unref();
  passed.once("close", () => {
    clearInterval(timer);
    events.destroy();
  });
  finished(events, { writable: false }, (error) => error && passed.destroy());
  return events.pipe(passed);
}

/**
 * Throws `forbidden` if a browser makes the request for a page of another origin: it may add the cookies of
 * the application's login. Browsers send `sec-fetch-site` only with HTTPS and to this machine, but `origin`
 * with every `POST`, and whenever another origin is to read the answer. Other programs send neither.
 */
export function checkSameOrigin(headers: IncomingHttpHeaders): void {
  const { origin, "sec-fetch-site": site } = headers;
  if (site === "same-origin" || site === "none") return;
  if (site !== undefined) throw new ApiError("forbidden", "the request comes from another site");
  if (origin === undefined) return;
  const hosts = [headers.host, headers[":authority"], headers["x-forwarded-host"]];
  const own = hosts.map((host) =>
    String(host ?? "")
      .split(",")[0]
      ?.trim()
      .toLowerCase(),
  );
  const [, host] = /^https?:\/\/(.+)$/.exec(origin.toLowerCase()) ?? [];
  if (host !== undefined && own.includes(host)) return;
  throw new ApiError(
    "forbidden",
    "the request comes from another origin; behind a proxy, pass on the header host with its port, " +
      "or set x-forwarded-host",
  );
}

/** An `access` that ignores the request cannot tell its user from a website that the user visits. Throws `forbidden`. */
export function checkBlindAccess(
  access: { readonly length: number },
  visit: Visit,
  what: string,
): void {
  if (access.length > 0) return;
  const subject =
    "unless its function access checks a login, and declares a parameter to show that, " +
    `as in access: (_request) => auth(), this ${what}`;
  checkHost(String(visit.headers[":authority"] ?? visit.headers.host ?? ""), visit.socket, subject);
}

/** The error for a visitor if `access` has failed with `cause`, of which nothing reaches the visitor. */
export function undecided(cause: unknown): ApiError {
  const message = "the application could not decide about access: see its log";
  return new ApiError("internal", message, { outcome: "not-applied", cause });
}
