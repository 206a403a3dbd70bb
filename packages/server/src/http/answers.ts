import type { IncomingMessage, ServerResponse } from "node:http";
import { ApiError, type NodeStatus } from "@quorate/client";
import {
  adminTimeoutMsMax,
  consistencyOf,
  jsonBytesMax,
  methods,
  refuseQuery,
  statusIndexOf,
  timeoutMsMax,
  timeoutMsOf,
} from "@quorate/client/internal";
import { storeStatusOf } from "@quorate/coordinate";
import { type LogIndex, shortened } from "@quorate/core";
import type { SnapshotArchive } from "@quorate/node";
import {
  type AbortSignalLike,
  type CallOptions,
  explain,
  explainIndex,
  type Finding,
  ranked,
  type ReplicaStatus,
} from "@quorate/runtime";
import { anonymous, type Caller } from "@quorate/store";
import { version } from "../version.ts";
import {
  changeMembers,
  copyFlightRecord,
  forgetLeader,
  getMembers,
  sendSnapshot,
  takeSnapshot,
  transferLeadership,
} from "./admin-calls.ts";
import type { Exchange } from "./admission/exchange.ts";
import { type Answering, type HttpAnswer, jsonAnswer, metricsAnswer } from "./answer.ts";
import type { GroupStreams } from "./group-streams.ts";
import { startInterim } from "./interim.ts";
import type { KvReplica } from "./kv-calls.ts";
import type { HttpPage } from "./page.ts";
import { Readiness } from "./readiness.ts";
import { methodNotAllowed, refuseOtherThanJson, refuseUnsupported } from "./refusal.ts";
import { BodyBudget, type BodyLimits, readBody } from "./request-body.ts";
import { closeSession, openSession } from "./session-calls.ts";
import { answerAboutStore, type StoreRequest, type StoreParts } from "./store-answers.ts";
import type { Requester, RequestOptions } from "./users.ts";

/**
 * A function that returns all metrics as text, with their content type. It is given the status that
 * the server would report.
 */
export type HttpServerMetrics = (status: ReplicaStatus) => Promise<{
  readonly contentType: string;
  readonly text: string;
}>;

/** Options for answering requests. */
export interface AnswersOptions extends Omit<StoreParts, "replica" | "budget"> {
  readonly callTimeoutMs: number;
  readonly openSnapshot: () => Promise<SnapshotArchive | undefined>;
  readonly copyCountMax: number;
  readonly bodyBytesMax: number;
  readonly metrics: HttpServerMetrics | undefined;
  readonly page: HttpPage | undefined;
  readonly groupStreams: GroupStreams;
  /** The status of the replica and of what serves it. */
  status(): ReplicaStatus;
  /** What is wrong with jobs, as far as `caller` may know. */
  jobFindings(caller: Caller): Promise<readonly Finding[]>;
  /** Whether the node is stopping, and accepts no more work. */
  isDraining(): boolean;
}

/** The maximum size of the body of a request about members, leadership or snapshots, in bytes. */
const adminBytesMax = 256 * 1024;
/** How long a client may neither send nor receive anything, in addition to the timeout of its request. */
export const idleMs = 60_000;

/**
 * Answers the requests of the HTTP interface: lists all resources, and the functions that serve them.
 */
export class Answers {
  readonly #replica: KvReplica;
  readonly #options: AnswersOptions;
  readonly #budget: BodyBudget;
  readonly #parts: StoreParts;
  readonly #readiness: Readiness;
  #copyCount = 0;

  constructor(replica: KvReplica, options: AnswersOptions) {
    this.#replica = replica;
    this.#options = options;
    this.#budget = new BodyBudget(options.bodyBytesMax);
    this.#parts = { ...options, replica, budget: this.#budget };
    this.#readiness = new Readiness(replica);
  }

  /** The answer to a request. Fails with an `ApiError` if it is refused. */
  answer(exchange: Exchange): Answering {
    const { request, response, path, query, resource, signal } = exchange;
    if (resource === undefined) {
      throw new ApiError("unknown_path", `nothing is served at ${shortened(path)}`);
    }
    const allowed = resource.kind === "batch" ? ["POST"] : methods[resource.kind];
    const method = request.method ?? "";
    if (!allowed.includes(method)) return methodNotAllowed(method, allowed);
    refuseUnsupported(request, resource.kind);
    const { users, groupStreams } = this.#options;

    switch (resource.kind) {
      case "status":
        return this.#answerWithStatus(statusIndexOf(query));
      case "group":
        refuseQuery(query);
        return users
          .anybody(request, { signal })
          .then((caller) => groupStreams.answer(response, caller));
      case "health":
        refuseQuery(query);
        return this.#answerAboutHealth();
      case "readiness":
        if (this.#options.isDraining()) throw stopping();
        return this.#readiness.answer(consistencyOf(new URLSearchParams(query)));
      case "page":
        return this.#options.page?.answer(request, resource.file) ?? refusePage();
      case "metrics":
        refuseQuery(query);
        return this.#answerWithMetrics();
      case "login":
        refuseQuery(query);
        return users.answerWithToken(request, this.#optionsOf(request, signal));
      case "flight-record":
        refuseQuery(query);
        return this.#answerFlight(request, response, signal);
      case "session": {
        refuseQuery(query);
        if (this.#options.isDraining()) throw stopping();
        const options = this.#optionsOf(request, signal);
        return closeSession(this.#replica, resource.session, options, { request, users });
      }
      case "members":
      case "leader":
      case "snapshot":
      case "sessions":
        refuseQuery(query);
        return this.#answerAboutGroup(resource.kind, response, signal);
      default:
        return this.#answerAboutStore(resource, exchange);
    }
  }

  #answerAboutStore(
    resource: Parameters<typeof answerAboutStore>[1],
    { request, response, query, signal }: Exchange,
  ): Promise<HttpAnswer> {
    if (this.#options.isDraining()) return this.#refuseWhileStopping(request, response);
    const options = this.#optionsOf(request, signal);
    const answer = (caller: StoreRequest["caller"]): Promise<HttpAnswer> =>
      answerAboutStore(this.#parts, resource, { request, response, query, options, caller });
    const user = this.#options.users.user(request, options);
    return user instanceof Promise ? user.then(answer) : answer(user);
  }

  #optionsOf(request: IncomingMessage, signal: AbortSignalLike): RequestOptions {
    return { signal, timeoutMs: timeoutMsOf(request, timeoutMsMax) ?? this.#options.callTimeoutMs };
  }

  /**
   * Refuses a request because this node is stopping. The connection ends with the answer, so the whole
   * request is read first: if a part were left unread, the system would reset the connection, and the answer
   * could be lost.
   */
  async #refuseWhileStopping(request: IncomingMessage, response: ServerResponse): Promise<never> {
    if (request.method === "PUT" || request.method === "POST") {
      const body = await readBody(request, response, this.#limits("body", jsonBytesMax));
      body.release();
    }
    throw stopping();
  }

  async #answerWithMetrics(): Promise<HttpAnswer> {
    const metrics = await this.#options.metrics?.(this.#options.status());
    if (metrics === undefined) throw new ApiError("not_found", "this node keeps no metrics");
    return metricsAnswer(metrics);
  }

  /** A node that is stopping, or has failed, still provides its flight record. */
  async #answerFlight(
    request: IncomingMessage,
    response: ServerResponse,
    signal: AbortSignalLike,
  ): Promise<HttpAnswer> {
    if (request.method === "POST") {
      const body = await readBody(request, response, this.#limits("body", adminBytesMax));
      body.release();
    }
    await this.#options.users.permitCopy(request, { signal });
    this.#beginCopy(signal);
    return copyFlightRecord(this.#replica);
  }

  #limits(noun: string, bytesMax: number): BodyLimits {
    return { noun, bytesMax, budget: this.#budget };
  }

  async #answerAboutGroup(
    kind: keyof typeof calls,
    response: ServerResponse,
    signal: AbortSignalLike,
  ): Promise<HttpAnswer> {
    const request = response.req;
    const { users } = this.#options;
    if (this.#options.isDraining()) return this.#refuseWhileStopping(request, response);
    // This deletes what the node knows of its leader: `methods` allows DELETE for nothing else here.
    if (request.method === "DELETE") {
      await users.checkRoot(request, { signal });
      return forgetLeader(this.#replica);
    }
    if (request.method === "POST") {
      return kind === "snapshot" && acceptsFile(request)
        ? this.#saveSnapshot(request, response, signal)
        : this.#change(request, response, { call: calls[kind], signal });
    }
    if (kind !== "snapshot") return getMembers(this.#replica);
    await users.permitCopy(request, { signal });
    this.#beginCopy(signal);
    return sendSnapshot(this.#options.openSnapshot);
  }

  /** Takes a snapshot and sends it: behind a load balancer, another request could reach another node. */
  async #saveSnapshot(
    request: IncomingMessage,
    response: ServerResponse,
    signal: AbortSignalLike,
  ): Promise<HttpAnswer> {
    await this.#options.users.user(request, { signal, timeoutMs: this.#options.callTimeoutMs });
    this.#beginCopy(signal);
    await this.#change(request, response, { call: takeSnapshot, signal });
    request.socket.setTimeout(timeoutMsMax + idleMs);
    return sendSnapshot(this.#options.openSnapshot);
  }

  /** Counts the copy of a large file until its request has ended. Throws `busy` if there are too many. */
  #beginCopy(signal: AbortSignalLike): void {
    if (signal.aborted) throw new ApiError("aborted", "the connection has ended");
    if (this.#copyCount >= this.#options.copyCountMax) {
      throw new ApiError("busy", `${this.#copyCount} copies are being sent`);
    }
    this.#copyCount += 1;
    signal.addEventListener("abort", () => {
      this.#copyCount -= 1;
    });
  }

  /** Handles a request that must be a `POST`. */
  async #change(
    request: IncomingMessage,
    response: ServerResponse,
    { call, signal }: { call: PostCall; signal: AbortSignalLike },
  ): Promise<HttpAnswer> {
    refuseOtherThanJson(request);
    const timeoutMs = timeoutMsOf(request, adminTimeoutMsMax);
    const body = await readBody(request, response, this.#limits("body", adminBytesMax));
    const interim = startInterim(response, timeoutMs);
    try {
      // It waits for other nodes, and sends nothing meanwhile.
      request.socket.setTimeout(adminTimeoutMsMax + idleMs);
      const requester = { request, users: this.#options.users };
      return await call(this.#replica, body.bytes, { signal, timeoutMs }, requester);
    } finally {
      clearInterval(interim);
      body.release();
    }
  }

  /** Answers with the status, and with what became of the entry at `index`, if given. */
  async #answerWithStatus(index: LogIndex | undefined): Promise<HttpAnswer> {
    // Anybody may ask, so with users no job is named.
    const ofJobs = await this.#options.jobFindings(anonymous);
    const status = this.#options.status();
    const indexFindings = index === undefined ? undefined : explainIndex(status, index);
    const findings = ranked([...explain(status), ...ofJobs]);
    const store = this.#options.store && storeStatusOf(this.#options.store);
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
    const { state, failure } = this.#replica.status();
    if (state === "removed") {
      throw new ApiError("removed", "this node was removed from the group for good");
    }
    if (state === "failed" || state === "closed") {
      throw new ApiError("closed", failure ?? "the replica is closed");
    }
    return jsonAnswer(200, { status: "ok" });
  }
}

/** Carries out the request in a body. */
type PostCall = (
  replica: KvReplica,
  body: Uint8Array,
  options: CallOptions,
  requester: Requester,
) => Promise<HttpAnswer>;

const calls: Record<"members" | "leader" | "snapshot" | "sessions", PostCall> = {
  members: changeMembers,
  leader: transferLeadership,
  snapshot: takeSnapshot,
  sessions: openSession,
};

function refusePage(): never {
  throw new ApiError("unknown_path", "this node serves no dashboard");
}

/** Whether a request asks for a file, rather than for anything at all. */
function acceptsFile({ headers }: IncomingMessage): boolean {
  return /\bapplication\/octet-stream\b/i.test(headers.accept ?? "");
}

/** The refusal of a node that accepts no more work. */
export function stopping(): ApiError {
  return new ApiError("closed", "this node is stopping");
}
