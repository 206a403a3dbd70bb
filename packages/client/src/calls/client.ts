import type { LogIndex, NodeId } from "@quorate/core";
import { checkIfIndex, type MemberWish, type SnapshotTaken } from "@quorate/runtime";
import type { MembersAnswer, PlanAnswer } from "../api/admin-answer.ts";
import { ApiError } from "../api/error.ts";
import { givenBytes } from "../api/given-bytes.ts";
import { checkKey } from "../api/idempotency.ts";
import { encodeKey } from "../api/key-path.ts";
import type { NodeStatus } from "../api/node-status.ts";
import { type Consistency, interimHeader } from "../api/request.ts";
import type { ClientCredentials } from "./credentials.ts";
import {
  decodeForgotten,
  decodeIndex,
  decodeLeader,
  decodeMembers,
  decodePlan,
  decodeSnapshotTaken,
  decodeStatus,
  decodeWritten,
  indexIn,
} from "./decode.ts";
import type { Reply } from "./transport.ts";
import { type ClientRequest, jsonBody } from "./request.ts";
import { ClientRequests } from "./requests.ts";

/** Options of a client. */
export interface ClientOptions extends ClientCredentials {
  /**
   * Where the nodes listen for HTTP, as `http://host:port` or `https://host:port`. At least one. Any node
   * will do; listing more of them tolerates more failures. `dir:PATH` stands for the instance of an
   * application that runs on this machine with that data directory.
   */
  readonly endpoints: readonly string[];
  /**
   * The default timeout of a call, over all attempts, in milliseconds.
   *
   * @default 10_000
   */
  readonly timeoutMs?: number;
  /**
   * Called once for a call that no node can serve yet and that is being retried. The arguments are the
   * reason, and the maximum number of milliseconds that are left. If it throws, the call fails.
   *
   * @default retries are not reported
   */
  readonly onRetry?: (reason: string, leftMs: number) => void;
}

/** Options of every call. */
export interface ClientCallOptions {
  /** Aborts the call. A write may still take effect afterwards. */
  readonly signal?: AbortSignal;
  /**
   * The timeout of this call over all attempts, in milliseconds. It overrides
   * `ClientOptions.timeoutMs`.
   */
  readonly timeoutMs?: number;
}

/** Options of a write. */
export interface ClientWriteOptions extends ClientCallOptions {
  /**
   * A key that no other write has, 1 to 64 visible ASCII characters. With it, even another client can repeat
   * the write, and it still takes effect only once. The group remembers it for at least a minute, and for up
   * to a day while it has space. Beyond about 1,000 new keys a second, the write fails with `busy`.
   *
   * @default a number in a session of this client
   */
  readonly idempotencyKey?: string | undefined;
}

/** Options of a read. */
export interface ClientReadOptions extends ClientCallOptions {
  /**
   * How fresh the answer must be, as in the `ReadOptions` of a replica. A `local` read is served by any node
   * that is running, however far behind it is.
   *
   * @default "linearizable"
   */
  readonly consistency?: Consistency | undefined;
  /**
   * How old a `local` read may be, in milliseconds.
   *
   * @default no bound
   */
  readonly stalenessMsMax?: number | undefined;
  /**
   * The `index` of a write, or of another read, which this read must see.
   *
   * @default 0
   */
  readonly atLeast?: LogIndex | undefined;
}

/** Options of `copySnapshot`. */
export interface ClientCopyOptions extends ClientCallOptions {
  /**
   * The `index` of a snapshot that was taken. An older snapshot is refused as `not_found`. This
   * matters behind a load balancer, where the node that answers may not be the one that took the
   * snapshot.
   *
   * @default 0
   */
  readonly atLeast?: LogIndex | undefined;
}

/** Options of `status`. */
export interface ClientStatusOptions extends ClientCallOptions {
  /** The index of an entry. The status then says what became of that entry. */
  readonly index?: LogIndex | undefined;
  /**
   * How long the node has to answer once its address is known, in milliseconds.
   *
   * @default the timeout of the call
   */
  readonly answerMs?: number | undefined;
}

/** Options of a membership change. */
export interface ClientChangeOptions extends ClientCallOptions {
  /** Makes the change only if the configuration is still the one at this `index`. Undefined is refused. */
  readonly ifIndex?: LogIndex;
}

/** A committed write. */
export interface Written {
  /** The log index of the write. */
  readonly index: LogIndex;
  /** The index of the previous write to the key, or 0 if it had no value. */
  readonly previousIndex: LogIndex;
}

/** An answered read. */
export interface Found {
  /** The value; undefined if the key has none. */
  readonly value: Uint8Array | undefined;
  /** How far the answering node had applied the log. */
  readonly index: LogIndex;
}

/**
 * Talks to the key-value store through any node that answers. A call that certainly had no effect is retried
 * on another node until the deadline. Reads and writes are retried even if an earlier attempt may have had
 * an effect: a write is recognized by its number in a session of this client, and takes effect only once.
 * Other changes with an unknown outcome are never retried.
 *
 * Keys and values are bytes; a string stands for its UTF-8.
 *
 * Every method rejects with an `ApiError`: `outcome` says whether the call may have had an effect.
 */
export class Client {
  readonly #requests: ClientRequests;

  /** Throws `invalid_argument` for unusable endpoints or credentials. Makes no connection yet. */
  constructor(options: ClientOptions) {
    this.#requests = new ClientRequests(options);
  }

  /** Puts `value` at `key`. Resolves once this is committed. */
  async put(
    key: Uint8Array | string,
    value: Uint8Array | string,
    options: ClientWriteOptions = {},
  ): Promise<Written> {
    const body = new Uint8Array(givenBytes("value", value));
    const request = { method: "PUT", path: keyPath(key), body } as const;
    return decodeWritten(await this.#write(request, options));
  }

  /** Removes `key`. Resolves with undefined if it had no value. */
  async delete(
    key: Uint8Array | string,
    options: ClientWriteOptions = {},
  ): Promise<Written | undefined> {
    const request = { method: "DELETE", path: keyPath(key) } as const;
    const reply = await this.#write(request, options);
    return reply.status === 404 ? undefined : decodeWritten(reply);
  }

  /** Reads `key`. The read is linearizable by default. */
  async get(key: Uint8Array | string, options: ClientReadOptions = {}): Promise<Found> {
    const { consistency, stalenessMsMax, atLeast } = options;
    const query = new URLSearchParams();
    for (const [name, value] of Object.entries({ consistency, stalenessMsMax, atLeast })) {
      if (value !== undefined) query.set(name, String(value));
    }
    const path = query.size === 0 ? keyPath(key) : `${keyPath(key)}?${query.toString()}`;
    const need = consistency === "local" ? "alive" : "ready";
    const reply = await this.#requests.call({ method: "GET", path, need }, options);
    return { value: reply.status === 404 ? undefined : reply.body, index: decodeIndex(reply) };
  }

  /** The members of the group, according to the node that answers. */
  async members(options: ClientCallOptions = {}): Promise<MembersAnswer> {
    const request = { method: "GET", path: "/v1/members", need: "ready" } as const;
    return decodeMembers(await this.#requests.call(request, options));
  }

  /**
   * Changes the members as `wish` asks, and resolves with the new members. If the outcome is unknown, ask
   * for the same change again. The timeout is extended while a new voter restores a snapshot.
   */
  async changeMembers(wish: MemberWish, options: ClientChangeOptions = {}): Promise<MembersAnswer> {
    checkIfIndex(options);
    const body = jsonBody({ ...wish, ifIndex: options.ifIndex });
    const headers = { [interimHeader]: "true" };
    const request = { method: "POST", path: "/v1/members", headers, body, need: "ready" } as const;
    return decodeMembers(await this.#requests.call(request, options));
  }

  /** Resolves with the steps that `changeMembers` would take for `wish`. Changes nothing. */
  async planMembers(wish: MemberWish, options: ClientChangeOptions = {}): Promise<PlanAnswer> {
    checkIfIndex(options);
    const body = jsonBody({ ...wish, ifIndex: options.ifIndex, dryRun: true });
    return decodePlan(await this.#post("/v1/members", body, options));
  }

  /** Transfers leadership to `to`, or to the best-suited voter. Resolves with the new leader. */
  async transferLeadership(to?: NodeId, options: ClientCallOptions = {}): Promise<NodeId> {
    return decodeLeader(await this.#post("/v1/leader", jsonBody({ to }), options));
  }

  /**
   * Makes only the node at `endpoint` forget its leader: for use when you know that the leader is gone.
   * Resolves with the id of that leader. Rejects with `not_found` if the node knows no leader, `is_leader`
   * if it is the leader, and `lease_promised` with lease reads; in these cases nothing happened.
   */
  async forgetLeader(endpoint: string, options: ClientCallOptions = {}): Promise<NodeId> {
    const request = { method: "DELETE", path: "/v1/leader", need: "alive" } as const;
    return decodeForgotten(await this.#requests.askOne(endpoint, request, options));
  }

  /** Takes a snapshot now on the node at `endpoint`. Tries no other endpoint. */
  async takeSnapshot(endpoint: string, options: ClientCallOptions = {}): Promise<SnapshotTaken> {
    const path = "/v1/snapshot";
    const request = { method: "POST", path, body: jsonBody({}), need: "alive" } as const;
    return decodeSnapshotTaken(await this.#requests.askOne(endpoint, request, options));
  }

  /**
   * Takes a snapshot now on the node at `endpoint`, and copies it chunk by chunk, as `copySnapshot`
   * does. Both happen in one request, so this works even if several nodes answer at that address.
   * Resolves with the length of the file.
   */
  async saveSnapshot(
    endpoint: string,
    take: (chunk: Uint8Array) => Promise<void>,
    options: ClientCallOptions = {},
  ): Promise<number> {
    let atLeast = 0;
    const isWanted = (headers: Reply["headers"]): boolean => {
      atLeast = indexIn({ headers }) ?? 0;
      return headers["content-type"] === fileType;
    };
    const headers = {
      accept: fileType,
      "content-type": "application/json",
      "x-quorate-timeout-ms": String(this.#requests.serverTimeoutMsOf(options)),
    };
    const request = { method: "POST", headers, body: jsonBody({}) } as const;
    const save = { ...options, request, isWanted };
    const bytes = await this.#requests.download(endpoint, "/v1/snapshot", take, save);
    // Earlier versions take the snapshot, but only say so.
    return bytes ?? this.copySnapshot(endpoint, take, { ...options, atLeast });
  }

  /**
   * Copies the latest snapshot of the node at `endpoint`, chunk by chunk. Gives up when nothing arrives for
   * the timeout of a call. Resolves with the length of the file.
   */
  async copySnapshot(
    endpoint: string,
    take: (chunk: Uint8Array) => Promise<void>,
    options: ClientCopyOptions = {},
  ): Promise<number> {
    const { atLeast = 0, ...call } = options;
    let found = 0;
    const isWanted = (headers: Reply["headers"]): boolean => {
      found = indexIn({ headers }) ?? 0;
      return found >= atLeast;
    };
    const bytes = await this.#requests.download(endpoint, "/v1/snapshot", take, {
      ...call,
      isWanted,
    });
    if (bytes !== undefined) return bytes;
    throw new ApiError(
      "not_found",
      `${endpoint}: the snapshot there is of index ${found}, older than ${atLeast}. If several nodes ` +
        `answer at this address, give that of a single one`,
    );
  }

  /**
   * Copies the recent inputs of the core of the node at `endpoint`, chunk by chunk, as `copySnapshot` does.
   * Rejects with `not_found` if the node does not record them.
   */
  async copyFlightRecord(
    endpoint: string,
    take: (chunk: Uint8Array) => Promise<void>,
    options: ClientCallOptions = {},
  ): Promise<number> {
    return (await this.#requests.download(endpoint, "/v1/flight-record", take, options)) ?? 0;
  }

  /** Finds an endpoint whose node knows a leader and accepts work. */
  async readyEndpoint(options: ClientCallOptions = {}): Promise<string> {
    const request = { method: "GET", path: "/readyz", need: "ready" } as const;
    return (await this.#requests.call(request, options)).endpoint.origin;
  }

  /**
   * The status of the node at `endpoint`, which must be one of the client's endpoints, with what it knows
   * about the entry at `index`, if given. Tries no other node.
   */
  async status(endpoint: string, options: ClientStatusOptions = {}): Promise<NodeStatus> {
    const { index, ...call } = options;
    const path = index === undefined ? "/v1/status" : `/v1/status?index=${index}`;
    return decodeStatus(await this.#requests.lookAt(endpoint, path, call));
  }

  /** Closes all connections. Calls in progress fail. */
  close(): void {
    this.#requests.close();
  }

  #write(request: Omit<ClientRequest, "need">, options: ClientWriteOptions): Promise<Reply> {
    const { idempotencyKey: key } = options;
    const name = key === undefined ? undefined : { "idempotency-key": checkKey(key) };
    return this.#requests.write(request, options, name);
  }

  async #post(path: string, body: Uint8Array, options: ClientCallOptions): Promise<Reply> {
    return this.#requests.call({ method: "POST", path, body, need: "ready" }, options);
  }
}

/** The content type of a snapshot. */
const fileType = "application/octet-stream";

function keyPath(key: Uint8Array | string): string {
  return `/v1/kv/${encodeKey(givenBytes("key", key))}`;
}
