// The resources through which an operator looks at a group and changes it. They are the same for every
// state machine, and none of them proposes a command or asks a query.
import type { IncomingMessage } from "node:http";
import { ApiError, type NodeStatus } from "@quorate/client";
import {
  adminTimeoutMsMax,
  consistencyOf,
  jsonBytesMax,
  methods,
  refuseQuery,
  statusIndexOf,
  timeoutMsOf,
} from "@quorate/client/internal";
import { shortened } from "@quorate/core";
import { version } from "@quorate/node";
import {
  type AbortSignalLike,
  type CallOptions,
  explain,
  explainIndex,
  ranked,
  type ReplicaStatus,
} from "@quorate/runtime";
import {
  changeMembers,
  copyFlightRecord,
  forgetLeader,
  getMembers,
  type Operated,
  takeSnapshot,
  transferLeadership,
} from "./admin-calls.ts";
import type { Exchange } from "./admission/exchange.ts";
import { type Answering, type HttpAnswer, jsonAnswer, type WholeAnswer } from "./answer.ts";
import { startInterim } from "./interim.ts";
import { Readiness } from "./readiness.ts";
import { methodNotAllowed, refuseOtherThanJson, refuseUnsupported } from "./refusal.ts";
import { type BodyBudget, readBody } from "./request-body.ts";

/** What these answers are made from. */
export interface GroupAnswersDeps extends Operated {
  readonly budget: BodyBudget;
  readonly copyCountMax: number;
  /** How long it may take to find out which user of a store asks for a snapshot, in milliseconds. */
  readonly callTimeoutMs?: number;
  /** The status of the replica and of what serves it. */
  status(): ReplicaStatus;
  /** What a store adds to the status. */
  describeStore?(): Promise<Pick<NodeStatus, "store" | "findings">>;
  /** Answers a request for the file of a snapshot. `take` carries out the request as if it wanted no file. */
  sendSnapshot(exchange: Exchange, take: (() => Promise<unknown>) | undefined): Promise<HttpAnswer>;
  /** Whether the node is stopping, and accepts no more work. */
  isDraining(): boolean;
}

/** Carries out the request in a body. */
type PostCall = (body: Uint8Array, options: CallOptions) => Promise<HttpAnswer>;

/** The kinds of resources that `GroupAnswers` serves. */
export type GroupResourceKind =
  | "status"
  | "health"
  | "readiness"
  | "flight-record"
  | "members"
  | "leader"
  | "snapshot";

/** The maximum size of the body of a request about members, leadership or snapshots, in bytes. */
const adminBytesMax = 256 * 1024;
/** How long a client may neither send nor receive anything, in addition to the timeout of its request. */
export const idleMs = 60_000;

/** Answers the requests about the status, the members, the leader and the snapshots. */
export class GroupAnswers {
  readonly #deps: GroupAnswersDeps;
  readonly #readiness: Readiness;
  #copyCount = 0;

  constructor(deps: GroupAnswersDeps) {
    this.#deps = deps;
    this.#readiness = new Readiness(deps);
  }

  /** The answer to a request for a resource of this `kind`. Fails with an `ApiError` if it is refused. */
  answer(kind: GroupResourceKind, exchange: Exchange): Answering {
    const { query } = exchange;
    if (kind === "status") return this.#answerWithStatus(statusIndexOf(query));
    if (kind === "readiness") {
      if (this.#deps.isDraining()) throw stopping();
      return this.#readiness.answer(consistencyOf(new URLSearchParams(query)));
    }
    refuseQuery(query);
    if (kind === "health") return this.#answerAboutHealth();
    if (kind === "flight-record") return this.#answerWithFlightRecord(exchange);
    if (this.#deps.isDraining()) return this.refuseWhileStopping(exchange);
    if (kind === "members") return this.#answerAboutMembers(exchange);
    return kind === "leader"
      ? this.#answerAboutLeader(exchange)
      : this.#answerAboutSnapshot(exchange);
  }

  /** Reads the JSON in the body of a `POST`, and answers as `call` does. */
  async post({ request, response, signal }: Exchange, call: PostCall): Promise<HttpAnswer> {
    refuseOtherThanJson(request);
    const timeoutMs = timeoutMsOf(request, adminTimeoutMsMax);
    const body = await this.#readBody({ request, response }, adminBytesMax);
    const interim = startInterim(response, timeoutMs);
    try {
      // It waits for other nodes, and sends nothing meanwhile.
      request.socket.setTimeout(adminTimeoutMsMax + idleMs);
      return await call(body.bytes, { signal, timeoutMs });
    } finally {
      clearInterval(interim);
      body.release();
    }
  }

  /**
   * Refuses a request because this node is stopping. The connection ends with the answer, so the whole
   * request is read first: if a part were left unread, the system would reset the connection, and the answer
   * could be lost.
   */
  async refuseWhileStopping(exchange: Exchange): Promise<never> {
    const { method } = exchange.request;
    if (method === "PUT" || method === "POST") {
      (await this.#readBody(exchange, jsonBytesMax)).release();
    }
    throw stopping();
  }

  #answerAboutMembers(exchange: Exchange): Answering {
    const { request } = exchange;
    if (request.method !== "POST") return getMembers(this.#deps.replica);
    return this.post(exchange, (body, options) =>
      changeMembers(this.#deps, request, body, options),
    );
  }

  async #answerAboutLeader(exchange: Exchange): Promise<HttpAnswer> {
    const { request, signal } = exchange;
    const deps = this.#deps;
    if (request.method === "POST") {
      return this.post(exchange, (body, options) =>
        transferLeadership(deps, request, body, options),
      );
    }
    await deps.users?.checkRoot(request, { signal });
    return forgetLeader(deps.replica);
  }

  /** A `POST` takes a snapshot, and may want its file too: behind a load balancer, a `GET` could reach another node. */
  async #answerAboutSnapshot(exchange: Exchange): Promise<HttpAnswer> {
    const { request, signal } = exchange;
    const deps = this.#deps;
    const take = (): Promise<HttpAnswer> =>
      this.post(exchange, (body, options) => takeSnapshot(deps, request, body, options));
    const isPost = request.method === "POST";
    if (isPost && !acceptsFile(request)) return take();
    // A stranger must not take one of the few places for copies.
    await (isPost
      ? deps.users?.user(request, { signal, timeoutMs: deps.callTimeoutMs })
      : deps.users?.permitCopy(request, { signal }));
    this.#beginCopy(signal);
    return deps.sendSnapshot(exchange, isPost ? take : undefined);
  }

  /** A node that is stopping, or has failed, still provides its flight record. */
  async #answerWithFlightRecord(exchange: Exchange): Promise<HttpAnswer> {
    const { request, signal } = exchange;
    if (request.method === "POST") (await this.#readBody(exchange, adminBytesMax)).release();
    await this.#deps.users?.permitCopy(request, { signal });
    this.#beginCopy(signal);
    return copyFlightRecord(this.#deps.replica);
  }

  /** Counts the copy of a large file until its request has ended. Throws `busy` if there are too many. */
  #beginCopy(signal: AbortSignalLike): void {
    if (signal.aborted) throw new ApiError("aborted", "the connection has ended");
    if (this.#copyCount >= this.#deps.copyCountMax) {
      throw new ApiError("busy", `${this.#copyCount} copies are being sent`);
    }
    this.#copyCount += 1;
    signal.addEventListener("abort", () => {
      this.#copyCount -= 1;
    });
  }

  #readBody(
    { request, response }: Pick<Exchange, "request" | "response">,
    bytesMax: number,
  ): ReturnType<typeof readBody> {
    return readBody(request, response, { noun: "body", bytesMax, budget: this.#deps.budget });
  }

  /** Answers with the status, and with what became of the entry at `index`, if given. */
  async #answerWithStatus(index: number | undefined): Promise<HttpAnswer> {
    const { store, findings: ofStore = [] } = (await this.#deps.describeStore?.()) ?? {};
    const status = this.#deps.status();
    const indexFindings = index === undefined ? undefined : explainIndex(status, index);
    const findings = ranked([...explain(status), ...ofStore]);
    const node: NodeStatus = {
      ...status,
      store,
      version,
      pid: process.pid,
      findings,
      indexFindings,
    };
    return jsonAnswer(200, node);
  }

  #answerAboutHealth(): HttpAnswer {
    const { state, failure } = this.#deps.replica.status();
    if (state === "removed") {
      throw new ApiError("removed", "this node was removed from the group for good");
    }
    if (state === "failed" || state === "closed") {
      throw new ApiError("closed", failure ?? "the replica is closed");
    }
    return jsonAnswer(200, { status: "ok" });
  }
}

/** Throws unless the path of a request names a resource. */
export function checkPath(
  exchange: Exchange,
): asserts exchange is Exchange & { readonly resource: object } {
  if (exchange.resource !== undefined) return;
  throw new ApiError("unknown_path", `nothing is served at ${shortened(exchange.path)}`);
}

/** Returns the answer if the resource does not support the method, and throws for an unsupported header. */
export function checkMethod(
  request: IncomingMessage,
  kind: NonNullable<Exchange["resource"]>["kind"],
): WholeAnswer | undefined {
  const allowed = kind === "batch" ? ["POST"] : methods[kind];
  const method = request.method ?? "";
  if (!allowed.includes(method)) return methodNotAllowed(method, allowed);
  refuseUnsupported(request, kind);
  return undefined;
}

/** Whether a request asks for a file, rather than for anything at all. */
function acceptsFile({ headers }: IncomingMessage): boolean {
  return /\bapplication\/octet-stream\b/i.test(headers.accept ?? "");
}

/** The refusal of a node that accepts no more work. */
export function stopping(): ApiError {
  return new ApiError("closed", "this node is stopping");
}
