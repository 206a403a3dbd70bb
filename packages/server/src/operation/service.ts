import { ApiError } from "@quorate/client";
import { adminTimeoutMsMax, refuseQuery, timeoutMsMax } from "@quorate/client/internal";
import type { ReplicaStatus } from "@quorate/runtime";
import { anonymous } from "@quorate/store";
import type { Operated, OperatedReplica } from "../http/admin-calls.ts";
import type { Exchange } from "../http/admission/exchange.ts";
import type { Answering, HttpAnswer } from "../http/answer.ts";
import { checkMethod, checkPath, GroupAnswers, idleMs, stopping } from "../http/group-answers.ts";
import { type GroupStreamOptions, GroupStreams } from "../http/group-streams.ts";
import { BodyBudget } from "../http/request-body.ts";
import type { HttpService, ServiceDeps } from "../http/service-port.ts";
import { streamBackup } from "./streamed-backup.ts";

/** How many bytes of request bodies to hold at once. */
const bodyBytesMax = 4 * 1024 * 1024;
/** How many flight records and backups may be on their way at once. */
const copyCountMax = 4;

/**
 * Serves an operator's requests to a replica with a state machine of the application's own. Any command that
 * this library proposed there would enter the application's log, and could stop all its replicas. So this
 * service gets neither `propose` nor `read`, and refuses all that concerns keys or sessions.
 */
export class OperationService implements HttpService {
  readonly replica: OperatedReplica;
  readonly #group: GroupAnswers;
  readonly #streams: GroupStreams;

  constructor(operated: Operated, options: GroupStreamOptions, deps: ServiceDeps) {
    const { connections, status, isDraining } = deps;
    this.replica = operated.replica;
    this.#group = new GroupAnswers({
      ...operated,
      budget: new BodyBudget(bodyBytesMax),
      copyCountMax,
      status,
      isDraining,
      sendSnapshot: (exchange) => this.#sendBackup(exchange),
    });
    this.#streams = new GroupStreams(options, {
      connections,
      status,
      check() {
        if (isDraining()) throw stopping();
      },
      mayWrite: () => true,
    });
  }

  get streamCount(): number {
    return this.#streams.count;
  }

  answer(exchange: Exchange): Answering {
    checkPath(exchange);
    const { kind } = exchange.resource;
    const refusal = checkMethod(exchange.request, kind);
    if (refusal !== undefined) return refusal;
    if (kind === "snapshot") refuseAtWitness(this.replica.status());
    switch (kind) {
      case "status":
      case "health":
      case "readiness":
      case "flight-record":
      case "members":
      case "leader":
      case "snapshot":
        return this.#group.answer(kind, exchange);
      case "group":
        refuseQuery(exchange.query);
        return this.#streams.answer(exchange.response, anonymous);
      default:
        throw new ApiError(
          "not_implemented",
          "this replica runs a state machine of its program's own, so it has no keys, locks or jobs. " +
            "It serves the commands status, member, transfer, forget-leader, snapshot save and flight-record",
        );
    }
  }

  review(): void {
    this.#streams.review();
  }

  /** A stored snapshot would not do, since that of a durable state machine has no content. */
  async #sendBackup({ request, signal }: Exchange): Promise<HttpAnswer> {
    // The head leaves before the index of the backup is known, and so has a lower bound.
    const index = this.replica.status().appliedIndex;
    request.socket.setTimeout(adminTimeoutMsMax + idleMs);
    const body = await streamBackup(this.replica, signal);
    request.socket.setTimeout(timeoutMsMax + idleMs);
    return { status: 200, index, headers: {}, contentType: "application/octet-stream", body };
  }
}

function refuseAtWitness({ id, isWitness, confState, witnesses, leader }: ReplicaStatus): void {
  if (isWitness !== true) return;
  const others = confState.voters.filter((voter) => voter !== id && !witnesses?.includes(voter));
  const other = others.includes(leader) ? leader : others[0];
  const who = other === undefined ? "another member" : `node ${other}`;
  const reason = `node ${id} is a witness, and has no state: run this command with the data directory of ${who}`;
  throw new ApiError("invalid_argument", reason);
}
