import { ApiError } from "@quorate/client";
import { apiErrorOf, eventStreamType, jsonBytesMax, splitTarget } from "@quorate/client/internal";
import { RaftError, shown } from "@quorate/core";
import type { Warn } from "@quorate/node";
import { errorAnswer, headersOf, jsonAnswer } from "../http/answer.ts";
import { streamHead } from "../http/event-stream.ts";
import { HttpPage } from "../http/page.ts";
import { methodNotAllowed, refuseOtherThanJson } from "../http/refusal.ts";
import { loadPageFiles } from "../page/files.ts";
import { type CallRoute, routeOf } from "./routes.ts";
import {
  bodyOf,
  checkBlindAccess,
  checkSameOrigin,
  forAWhile,
  undecided,
  whole,
} from "./serving.ts";
import type { MountedStore } from "./source.ts";
import type { Visit, VisitAnswer } from "./visit.ts";

/** What a visitor may do, if anything. */
type Right = "read" | "change";

/** Decides about each visit, and passes on those that may be served. */
export class Mount {
  readonly #store: MountedStore;
  readonly #access: ((request: unknown) => unknown) | undefined;
  readonly #warn: Warn;
  readonly #page = new HttpPage(() => loadPageFiles("mounted"));

  constructor(
    store: MountedStore,
    access: ((request: unknown) => unknown) | undefined,
    warn: Warn,
  ) {
    this.#store = store;
    this.#access = access;
    this.#warn = warn;
  }

  /** Never rejects. */
  async answer(visit: Visit): Promise<VisitAnswer> {
    try {
      return await this.#answer(visit);
    } catch (thrown) {
      const error = apiErrorOf(thrown, visit.method === "POST" ? "write" : "read");
      if (error.code === "internal" && !visit.signal.aborted) this.#warn(error.cause);
      return whole(errorAnswer(error));
    }
  }

  async #answer(visit: Visit): Promise<VisitAnswer> {
    const { query } = splitTarget(visit.target);
    const route = routeOf(visit.target);
    const allowed = route.kind === "call" ? [route.method] : ["GET", "HEAD"];
    const right = route.kind === "readiness" ? "read" : await this.#rightOf(visit);
    if (!allowed.includes(visit.method)) return whole(methodNotAllowed(visit.method, allowed));
    switch (route.kind) {
      case "readiness": {
        const isReady = await this.#store.isReady(/(^|&)consistency=local(&|$)/.test(query));
        return whole(jsonAnswer(isReady ? 200 : 503, { status: isReady ? "ready" : "not ready" }));
      }
      case "file": {
        const answer = whole(await this.#page.answer(visit, route.file, route.folder));
        // A cache that others share must not keep what is behind a login.
        return { ...answer, headers: { ...answer.headers, "cache-control": "private, no-cache" } };
      }
      case "call":
        return this.#call(visit, route, query, right);
    }
  }

  /** Rejects unless the application grants something. Nothing of its errors reaches the visitor. */
  async #rightOf(visit: Visit): Promise<Right> {
    if (this.#access === undefined) {
      throw new ApiError("forbidden", "nobody may see this page: createDashboard needs access");
    }
    checkBlindAccess(this.#access, visit, "page");
    let right: unknown;
    try {
      right = await this.#access(visit.request);
      if (right === "read" || right === "change") return right;
      if (right !== "none" && Boolean(right)) {
        const message = `access must return "none", "read" or "change": got ${shown(right)}`;
        throw new RaftError("invalid_options", message);
      }
    } catch (cause) {
      throw undecided(cause);
    }
    throw new ApiError("forbidden", "log in to the application as somebody who may see this page");
  }

  async #call(visit: Visit, route: CallRoute, query: string, right: Right): Promise<VisitAnswer> {
    checkSameOrigin(visit.headers);
    const { method, timeoutMs } = route;
    // No other header is passed on: cookies and `authorization` are the application's.
    const headers: Record<string, string> = {};
    for (const name of ["x-quorate-login", "idempotency-key", "x-quorate-run-id"]) {
      if (visit.headers[name]) headers[name] = String(visit.headers[name]);
    }
    // A client would get a token for its own user.
    if (route.path === "/v1/login" && headers["x-quorate-login"] === undefined) {
      throw new ApiError("unauthenticated", "a login needs a password");
    }
    if (method === "POST") {
      if (right !== "change") throw new ApiError("forbidden", "you may only read");
      refuseOtherThanJson(visit);
      headers["content-type"] = "application/json";
    }
    const sent = method === "POST" && { body: await bodyOf(visit, jsonBytesMax) };
    const relay = await this.#store.relay();
    const path = query === "" ? route.path : `${route.path}?${query}`;
    const { signal, isClosing } = visit;
    const { status, contentType, body, isRemote } = await relay({
      method,
      path,
      headers,
      ...sent,
      timeoutMs,
      signal,
    });
    const isEvents = contentType === eventStreamType && !(body instanceof Uint8Array);
    const own = {
      ...(isEvents && streamHead.headers),
      // The page asks so often that its connection might never be idle when a server closes those that are.
      ...(isClosing?.() !== false && { connection: "close" }),
      "x-quorate-access": right,
      ...(isRemote === true && { "x-quorate-store": "client" }),
    };
    return {
      status,
      headers: headersOf({ index: undefined, contentType, headers: own }, undefined),
      body: isEvents ? forAWhile(body, isClosing) : body,
    };
  }
}
