import type { IncomingMessage } from "node:http";
import type { ApiError } from "@quorate/client";
import { valueBytesMax } from "@quorate/client/internal";
import type { Finding } from "@quorate/runtime";
import type { Caller } from "@quorate/store";
import { jobFindingsFor } from "../jobs/scan.ts";
import type { Exchange } from "./admission/exchange.ts";
import type { Answering } from "./answer.ts";
import { Answers } from "./answers.ts";
import { stopping } from "./group-answers.ts";
import { GroupStreams } from "./group-streams.ts";
import type { KvReplica } from "./kv-calls.ts";
import { ListStreams } from "./list-streams.ts";
import type { HttpServerOptions } from "./options.ts";
import type { HttpPage } from "./page.ts";
import type { HttpService, ServiceDeps } from "./service-port.ts";
import { HttpUsers } from "./users.ts";
import { HttpWatches } from "./watches.ts";

const mebi = 1024 * 1024;

/** What the server of a store serves: its answers, users and streams. */
export class Service implements HttpService {
  readonly replica: KvReplica;
  readonly #answers: Answers;
  readonly #users: HttpUsers;
  readonly #streams: readonly (HttpWatches | ListStreams | GroupStreams)[];
  readonly #unsubscribe: (() => void) | undefined;

  constructor(
    replica: KvReplica,
    options: HttpServerOptions,
    deps: ServiceDeps,
    page: HttpPage | undefined,
  ) {
    const { connections, access, admission, status, isDraining } = deps;
    const check = (request: IncomingMessage): void => {
      if (isDraining()) throw stopping();
      access.check(request);
    };
    const users = new HttpUsers(replica, options.store, options.tokenFile !== undefined);
    const lists = new ListStreams(connections, check);
    const watches = new HttpWatches(replica, {
      countMax: options.watchCountMax ?? Math.floor(connections.countMax / 2),
      perClientMax: Math.ceil(connections.perClientMax / 2),
      leaderlessMs: options.watchLeaderlessMs,
      check,
    });
    const mayWrite = (request: IncomingMessage): boolean => access.mayWrite(request);
    const jobFindings = (caller: Caller): Promise<Finding[]> =>
      jobFindingsFor(replica, options.store, caller);
    const groupStreams = new GroupStreams(options, {
      connections,
      status,
      check,
      mayWrite,
      store: { users, jobFindings },
    });
    this.replica = replica;
    this.#users = users;
    this.#streams = [watches, lists, groupStreams];
    this.#unsubscribe = options.store?.onAdmin(() => {
      watches.review();
      lists.review();
    });
    this.#answers = new Answers(replica, {
      callTimeoutMs: options.callTimeoutMs ?? 10_000,
      openSnapshot: options.openSnapshot ?? (async () => undefined),
      copyCountMax: options.snapshotCountMax ?? 4,
      metrics: options.metrics,
      page,
      bodyBytesMax: options.bodyBytesMax ?? bodyBytesFor(replica),
      status,
      jobFindings,
      isDraining,
      store: options.store,
      users,
      watches,
      lists,
      admitBatched: (batch, request) => admission.enterBatched(batch, request, this.streamCount),
      groupStreams,
    });
  }

  get streamCount(): number {
    return this.#streams.reduce((sum, { count }) => sum + count, 0);
  }

  answer(exchange: Exchange): Answering {
    return this.#answers.answer(exchange);
  }

  explain(request: IncomingMessage, error: ApiError): ApiError {
    return this.#users.explain(request, error);
  }

  review(): void {
    for (const streams of this.#streams) streams.review();
  }

  close(): void {
    this.#unsubscribe?.();
  }
}

/** How many bytes of bodies `replica` has memory for: each of them is copied several times on its way. */
function bodyBytesFor(replica: KvReplica): number {
  const { bytesMax = Infinity } = replica.status().memory;
  return Math.min(64 * mebi, Math.max(valueBytesMax, Math.floor(bytesMax / 8)));
}
