// Whether a node can serve, and what an instance answers until it can.
import type { IncomingMessage } from "node:http";
import { ApiError } from "@quorate/client";
import {
  apiErrorOf,
  type Consistency,
  methods,
  resourceOf,
  splitTarget,
} from "@quorate/client/internal";
import { none } from "@quorate/core";
import type { Operated } from "./admin-calls.ts";
import { type HttpAnswer, jsonAnswer, metricsAnswer, type MetricsText } from "./answer.ts";
import type { HttpPage } from "./page.ts";
import { methodNotAllowed } from "./refusal.ts";

/** How long a read may take on a node that is ready, in milliseconds, unless elections take longer. */
const timeoutMsMin = 1_000;

/**
 * Finds out whether this node can serve, by making a read. All who ask the same at the same time share one
 * read, since anybody may ask.
 */
export class Readiness {
  readonly #operated: Operated;
  readonly #reads = new Map<Consistency, Promise<HttpAnswer>>();

  constructor(operated: Operated) {
    this.#operated = operated;
  }

  /**
   * Answers that the node is ready if a read with this consistency succeeds and, unless that is `local`,
   * writes are accepted. Rejects with the reason otherwise.
   */
  answer(consistency: Consistency): Promise<HttpAnswer> {
    return this.#reads.getOrInsertComputed(consistency, () =>
      this.#read(consistency).finally(() => this.#reads.delete(consistency)),
    );
  }

  async #read(consistency: Consistency): Promise<HttpAnswer> {
    const { state, leader, electionTimeoutMs, forming, failingTasks, fileTrouble, isWitness } =
      this.#operated.replica.status();
    if (fileTrouble?.isDeleted === true) throw notReady("files of the log were deleted");
    if (forming?.isLeaving === true) throw notReady("this instance is leaving its group");
    if (consistency !== "local") {
      if (forming?.waitsFor !== undefined) {
        const { phase, waitsFor } = forming;
        throw new ApiError("unavailable", `this instance is ${phase}: ${waitsFor}`, { waitsFor });
      }
      if (state !== "running") throw notReady(`the replica is ${state}`);
      // Reads go on succeeding while no write can be stored.
      const writing = failingTasks?.find(({ name }) => name === "write-log");
      if (writing !== undefined) throw notReady(`the log cannot be written: ${writing.reason}`);
      if (leader === none) throw notReady("no leader is known");
    }
    const timeoutMs = Math.max(timeoutMsMin, electionTimeoutMs);
    try {
      // A witness makes no reads.
      if (isWitness !== true) await this.#operated.catchUp({ consistency, timeoutMs });
    } catch (error) {
      const { code, message } = apiErrorOf(error, "read");
      if (code !== "deadline_exceeded") throw notReady(message);
      throw notReady(`a read was not answered within ${Math.round(timeoutMs)} ms`);
    }
    return jsonAnswer(200, { status: "ready", leader });
  }
}

function notReady(reason: string): ApiError {
  return new ApiError("unavailable", reason);
}

/** Returns the metrics of an instance that has no replica yet. */
export type EarlyMetrics = () => Promise<MetricsText>;

/** An instance that has yet to join its group and catch up. */
export interface Newcomer {
  readonly waitsFor: string;
  readonly earlyMetrics: EarlyMetrics | undefined;
  readonly hasReplica: boolean;
  readonly page: HttpPage | undefined;
}

/** What a replica can tell while its state is still behind: how it is, but nothing that it stores. */
const aboutReplica: ReadonlySet<string | undefined> = new Set([
  "health",
  "status",
  "group",
  "metrics",
  "flight-record",
  "page",
]);

/**
 * Returns the answer to `request` of an instance that has yet to join its group, or undefined if
 * the instance answers as any member does. Throws `unavailable`.
 */
export async function answerBeforeJoining(
  request: IncomingMessage,
  { waitsFor, earlyMetrics, hasReplica, page }: Newcomer,
): Promise<HttpAnswer | undefined> {
  const { url = "", method = "" } = request;
  const resource = resourceOf(splitTarget(url).path);
  if (hasReplica && aboutReplica.has(resource?.kind)) return undefined;
  if (resource !== undefined && !methods[resource.kind].includes(method)) {
    return methodNotAllowed(method, methods[resource.kind]);
  }
  if (resource?.kind === "health") return jsonAnswer(200, { status: "ok" });
  if (resource?.kind === "metrics" && earlyMetrics !== undefined) {
    return metricsAnswer(await earlyMetrics());
  }
  if (resource?.kind === "page" && page !== undefined) return page.answer(request, resource.file);
  throw new ApiError("unavailable", `this instance has not joined a group yet: ${waitsFor}`, {
    waitsFor,
  });
}
