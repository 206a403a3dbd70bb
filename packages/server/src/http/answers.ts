import type { IncomingMessage } from "node:http";
import { ApiError } from "@quorate/client";
import { refuseQuery, timeoutMsMax, timeoutMsOf } from "@quorate/client/internal";
import { storeStatusOf } from "@quorate/coordinate";
import type { SnapshotArchive } from "@quorate/node";
import type { AbortSignalLike, Finding, ReplicaStatus } from "@quorate/runtime";
import { anonymous, type Caller } from "@quorate/store";
import { sendSnapshot } from "./admin-calls.ts";
import type { Exchange } from "./admission/exchange.ts";
import { type Answering, type HttpAnswer, metricsAnswer } from "./answer.ts";
import { checkMethod, checkPath, GroupAnswers, idleMs, stopping } from "./group-answers.ts";
import type { GroupStreams } from "./group-streams.ts";
import { catchUp, type KvReplica } from "./kv-calls.ts";
import type { HttpPage } from "./page.ts";
import { BodyBudget } from "./request-body.ts";
import { closeSession, openSession } from "./session-calls.ts";
import { answerAboutStore, type StoreRequest, type StoreParts } from "./store-answers.ts";
import type { RequestOptions } from "./users.ts";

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

/** Answers the requests to the server of a store: lists all resources, and the functions that serve them. */
export class Answers {
  readonly #replica: KvReplica;
  readonly #options: AnswersOptions;
  readonly #parts: StoreParts;
  readonly #group: GroupAnswers;

  constructor(replica: KvReplica, options: AnswersOptions) {
    const budget = new BodyBudget(options.bodyBytesMax);
    this.#replica = replica;
    this.#options = options;
    this.#parts = { ...options, replica, budget };
    this.#group = new GroupAnswers({
      ...options,
      replica,
      budget,
      catchUp: (read) => catchUp(replica, read),
      async describeStore() {
        // Anybody may ask, so with users no job is named.
        const findings = await options.jobFindings(anonymous);
        return { findings, store: options.store && storeStatusOf(options.store) };
      },
      async sendSnapshot({ request }, take) {
        await take?.();
        request.socket.setTimeout(timeoutMsMax + idleMs);
        return sendSnapshot(options.openSnapshot);
      },
    });
  }

  /** The answer to a request. Fails with an `ApiError` if it is refused. */
  answer(exchange: Exchange): Answering {
    checkPath(exchange);
    const { request, response, query, resource, signal } = exchange;
    const refusal = checkMethod(request, resource.kind);
    if (refusal !== undefined) return refusal;
    const { users, groupStreams } = this.#options;

    switch (resource.kind) {
      case "status":
      case "health":
      case "readiness":
      case "flight-record":
      case "members":
      case "leader":
      case "snapshot":
        return this.#group.answer(resource.kind, exchange);
      case "group":
        refuseQuery(query);
        return users
          .anybody(request, { signal })
          .then((caller) => groupStreams.answer(response, caller));
      case "page":
        return this.#options.page?.answer(request, resource.file) ?? refusePage();
      case "metrics":
        refuseQuery(query);
        return this.#answerWithMetrics();
      case "login":
        refuseQuery(query);
        return users.answerWithToken(request, this.#optionsOf(request, signal));
      case "session": {
        refuseQuery(query);
        if (this.#options.isDraining()) throw stopping();
        const options = this.#optionsOf(request, signal);
        return closeSession(this.#replica, resource.session, options, { request, users });
      }
      case "sessions":
        refuseQuery(query);
        if (this.#options.isDraining()) return this.#group.refuseWhileStopping(exchange);
        return this.#group.post(exchange, (body, options) =>
          openSession(this.#replica, body, options, { request, users }),
        );
      default:
        return this.#answerAboutStore(resource, exchange);
    }
  }

  #answerAboutStore(
    resource: Parameters<typeof answerAboutStore>[1],
    exchange: Exchange,
  ): Promise<HttpAnswer> {
    if (this.#options.isDraining()) return this.#group.refuseWhileStopping(exchange);
    const { request, response, query, signal } = exchange;
    const options = this.#optionsOf(request, signal);
    const answer = (caller: StoreRequest["caller"]): Promise<HttpAnswer> =>
      answerAboutStore(this.#parts, resource, { request, response, query, options, caller });
    const user = this.#options.users.user(request, options);
    return user instanceof Promise ? user.then(answer) : answer(user);
  }

  #optionsOf(request: IncomingMessage, signal: AbortSignalLike): RequestOptions {
    return { signal, timeoutMs: timeoutMsOf(request, timeoutMsMax) ?? this.#options.callTimeoutMs };
  }

  async #answerWithMetrics(): Promise<HttpAnswer> {
    const metrics = await this.#options.metrics?.(this.#options.status());
    if (metrics === undefined) throw new ApiError("not_found", "this node keeps no metrics");
    return metricsAnswer(metrics);
  }
}

function refusePage(): never {
  throw new ApiError("unknown_path", "this node serves no dashboard");
}
