import type { ServerResponse } from "node:http";
import { ApiError } from "@quorate/client";
import {
  adminTimeoutMsMax,
  apiErrorOf,
  errorJson,
  onlyReads,
  timeoutMsOf,
} from "@quorate/client/internal";
import { isTransient, RaftError, shown } from "@quorate/core";
import type { Host } from "@quorate/host";
import { version } from "@quorate/node";
import type { CallOptions } from "@quorate/runtime";
import { HostPoller } from "../hosts/poller.ts";
import type { Exchange } from "../http/admission/exchange.ts";
import { type HttpAnswer, jsonAnswer } from "../http/answer.ts";
import { idleMs, stopping } from "../http/group-answers.ts";
import { refuseOtherThanJson } from "../http/refusal.ts";
import { BodyBudget, readBody } from "../http/request-body.ts";
import type { HttpService, ServiceDeps } from "../http/service-port.ts";
import { decodeHostChange, type HostsAnswer, RestoreBody } from "./host-requests.ts";

/** What an operator may do with a host. It has no way to open a group, and so none to propose or to query. */
export type HostToOperate = Omit<Host, "replica" | "shards" | "close">;

/** The maximum size of the body of a change of the hosts, in bytes. */
const changeBytesMax = 4096;
/** How many backups and restores may be on their way at once. */
const transferCountMax = 32;
/** How long the status waits for the reports of hosts that are alive, in milliseconds. */
const reportMs = 2000;

/** Serves the command's requests to a host. Only the catalog is ever changed. */
export class HostService implements HttpService {
  readonly replica: HttpService["replica"];
  readonly streamCount = 0;
  readonly #host: HostToOperate;
  readonly #deps: ServiceDeps;
  readonly #budget = new BodyBudget(256 * changeBytesMax);
  #transferCount = 0;

  constructor(host: HostToOperate, deps: ServiceDeps) {
    this.replica = host.inspector.catalog;
    this.#host = host;
    this.#deps = deps;
  }

  async answer(exchange: Exchange): Promise<HttpAnswer> {
    const { request, signal } = exchange;
    if (this.#deps.isDraining()) throw stopping();
    // A call may wait for other hosts, and sends nothing meanwhile.
    request.socket.setTimeout(adminTimeoutMsMax + idleMs);
    const timeoutMs = timeoutMsOf(request, adminTimeoutMsMax);
    try {
      return await this.#route(exchange, { signal, timeoutMs });
    } catch (error) {
      throw refusalFor(error, onlyReads(request) ? "read" : "write");
    }
  }

  review(): void {}

  async #route(exchange: Exchange, options: CallOptions): Promise<HttpAnswer> {
    const { backups } = this.#host;
    switch (`${exchange.request.method ?? ""} ${exchange.path}`) {
      case "GET /readyz":
      case "GET /healthz":
        return this.#answerProbe(exchange.path === "/healthz");
      case "GET /v1/hosts":
        return jsonAnswer(200, await this.#pollHosts());
      case "POST /v1/hosts":
        return this.#change(exchange, options);
      case "GET /v1/hosts/names":
        return jsonAnswer(200, { names: await backups.names(options) });
      case "GET /v1/hosts/group":
        return jsonAnswer(200, { count: (await backups.find(nameIn(exchange), options)).count });
      case "DELETE /v1/hosts/group":
        return this.#remove(nameIn(exchange), options);
      case "GET /v1/hosts/backup":
        return this.#sendBackup(exchange, options);
      case "POST /v1/hosts/restore":
        return this.#restore(exchange, options);
      default:
        throw new ApiError(
          "not_implemented",
          `host ${this.#host.id} runs many groups with state machines of its program's own, and chooses their ` +
            "leaders itself. It serves the commands status, member list, add, drain and remove, group list and " +
            "remove, and snapshot save and restore",
        );
    }
  }

  #answerProbe(isLocal: boolean): HttpAnswer {
    if (this.#host.inspector.isReady(isLocal)) return jsonAnswer(200, { status: "ok" });
    throw new ApiError("unavailable", `host ${this.#host.id} is not ready`);
  }

  /** Each answer has a poll of its own, since a script must not act on reports from before its question. */
  async #pollHosts(): Promise<HostsAnswer> {
    const host = this.#host;
    const isReady = host.inspector.isReady(false);
    const { groups } = host.status();
    const update = await new HostPoller(host, reportMs).update();
    const summaries = new Map(update.groups.map((group) => [group.name, group]));
    return {
      id: host.id,
      clusterId: update.clusterId,
      version,
      pid: process.pid,
      isReady,
      hosts: update.hosts.map(({ figures, ...rest }) => ({
        ...rest,
        hasAnswered: figures !== undefined,
      })),
      groups: groups.map((group) => {
        const { leader = group.leader, tone = "error" } = summaries.get(group.name) ?? {};
        return { ...group, leader, tone };
      }),
      findings: update.findings,
    };
  }

  async #change({ request, response }: Exchange, options: CallOptions): Promise<HttpAnswer> {
    refuseOtherThanJson(request);
    const limits = { noun: "body", bytesMax: changeBytesMax, budget: this.#budget };
    const body = await readBody(request, response, limits);
    body.release();
    const change = decodeHostChange(body.bytes);
    const { members } = this.#host;
    await (change.kind === "add"
      ? members.add(change, options)
      : members[change.kind](change.id, options));
    return jsonAnswer(200, {});
  }

  /** A name that is not in use may still be one whose removal has not finished, so it is removed either way. */
  async #remove(name: string, options: CallOptions): Promise<HttpAnswer> {
    const existed = (await this.#host.backups.names(options)).includes(name);
    await this.#host.remove(name, options);
    return jsonAnswer(200, { existed });
  }

  async #sendBackup(exchange: Exchange, options: CallOptions): Promise<HttpAnswer> {
    const query = new URLSearchParams(exchange.query);
    const [name, shard] = [query.get("name") ?? "", query.get("shard")];
    this.#beginTransfer(exchange);
    const { backups } = await this.#host.backups.find(name, options);
    const backup = backups.find((one) => String(one.shard) === shard);
    if (backup === undefined) {
      throw new RaftError("group_not_found", `${shown(name)} has no shard ${shown(shard)}`);
    }
    const chunks = withErrorTrailer(backup.file(options), exchange.response);
    return {
      status: 200,
      index: undefined,
      headers: { trailer: "x-quorate-error" },
      contentType: "application/octet-stream",
      body: { bytes: undefined, chunks, close: async () => {} },
    };
  }

  async #restore(exchange: Exchange, options: CallOptions): Promise<HttpAnswer> {
    const body = new RestoreBody(exchange.request);
    try {
      this.#beginTransfer(exchange);
      const [restored, states] = await body.begin();
      const hosts = await this.#host.backups.restore(restored, states, options);
      return jsonAnswer(200, { hosts });
    } finally {
      void body.discard();
    }
  }

  /** Counts a transfer until its request has ended. Throws `busy` if there are too many. */
  #beginTransfer({ signal }: Exchange): void {
    if (signal.aborted) throw new ApiError("aborted", "the connection has ended");
    if (this.#transferCount >= transferCountMax) {
      throw new ApiError("busy", `${transferCountMax} backups and restores are in progress`);
    }
    this.#transferCount += 1;
    signal.addEventListener("abort", () => (this.#transferCount -= 1));
  }
}

function nameIn({ query }: Exchange): string {
  return new URLSearchParams(query).get("name") ?? "";
}

/** The head of the answer may have left when a backup fails, so the error follows the last chunk. */
async function* withErrorTrailer(
  chunks: AsyncIterable<Uint8Array>,
  response: ServerResponse,
): AsyncGenerator<Uint8Array, void> {
  try {
    yield* chunks;
  } catch (thrown) {
    if (!(thrown instanceof RaftError)) throw thrown;
    const error = refusalFor(thrown, "read");
    const json = JSON.stringify({ status: error.status, ...errorJson(error) });
    response.addTrailers({ "x-quorate-error": Buffer.from(json).toString("base64") });
  }
}

/** Status 503 invites another try, so an error that will not pass by itself gets 409. */
function refusalFor(thrown: unknown, call: "read" | "write"): ApiError {
  const error = apiErrorOf(thrown, call);
  if (!(thrown instanceof RaftError) || error.status < 500 || error.outcome === "unknown") {
    return error;
  }
  if (isTransient(thrown) || ["closed", "aborted", "deadline_exceeded"].includes(thrown.code)) {
    return error;
  }
  const status = thrown.code === "group_not_found" ? 404 : 409;
  return new ApiError(thrown.code, thrown.reason, { status, outcome: error.outcome });
}
