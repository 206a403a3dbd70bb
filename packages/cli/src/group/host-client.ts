// The command's side of a host's socket. `packages/server/FORMAT.md` lists the requests.
import { once } from "node:events";
import { type ClientRequest, type IncomingMessage, request as startRequest } from "node:http";
import { buffer } from "node:stream/consumers";
import { ApiError } from "@quorate/client";
import {
  adminTimeoutMsMax,
  decodeRefusal,
  directoryOf,
  memberSocketIn,
  parseEndpoint,
} from "@quorate/client/internal";
import { asError, ignoreError, messageOf, type NodeId } from "@quorate/core";
import { type HostBackups, hostLabel } from "@quorate/node";
import type { CallOptions } from "@quorate/runtime";
import type { HostChange, HostsAnswer } from "@quorate/server/internal";
import {
  anything,
  decodeJson,
  flag,
  listOf,
  objectOf,
  objectWith,
  type Shape,
  text,
  whole,
} from "@quorate/wire";
import { CommandError, exitStatus } from "../shell/exit-status.ts";

/** How much longer than its timeout a host has to answer, in milliseconds. */
const marginMs = 5000;

const hostsShape = objectWith<HostsAnswer>({
  id: whole,
  isReady: flag,
  hosts: listOf(objectWith({ id: whole, address: text })),
  groups: listOf(objectWith({ id: whole, name: text, hosts: listOf(whole) })),
  findings: listOf(objectWith({ message: text, remedy: text })),
});

/** One request to a host. */
interface HostRequest {
  readonly method: "GET" | "POST" | "DELETE";
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly contentType?: string;
  readonly body?: Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  /** Without it, the host uses the default of its call, which is at most an hour. */
  readonly timeoutMs: number | undefined;
}

/**
 * Resolves with a client for each of `endpoints` at which a host runs. The name of a socket tells that, so
 * nothing is sent.
 */
export async function hostsAmong(endpoints: readonly string[]): Promise<HostClient[]> {
  const found = endpoints.map(async (endpoint) => {
    const directory = directoryOf(parseEndpoint(endpoint));
    if (directory === undefined) return [];
    const member = await memberSocketIn(directory).catch(ignoreError);
    member?.socket.destroy();
    return member?.label === hostLabel ? [new HostClient(endpoint, directory)] : [];
  });
  return (await Promise.all(found)).flat();
}

/** Resolves with a client of the first host among `endpoints`. `what` is the command, which only a host serves. */
export async function needHost(endpoints: readonly string[], what: string): Promise<HostClient> {
  const [host] = await hostsAmong(endpoints);
  if (host !== undefined) return host;
  const wanted = `${what} needs a running host of startHost, as --endpoints dir:PATH with its data directory`;
  for (const endpoint of endpoints) {
    const directory = directoryOf(parseEndpoint(endpoint));
    if (directory === undefined) continue;
    const member = await memberSocketIn(directory).catch((error: unknown) => {
      throw new CommandError(`${wanted}. ${endpoint}: ${messageOf(error)}`, exitStatus.unavailable);
    });
    member.socket.destroy();
    throw new CommandError(`${wanted}. At ${endpoint}, a member of a single group runs`);
  }
  throw new CommandError(wanted);
}

/** Makes each call once, on a connection of its own. Rejects with an `ApiError`. */
export class HostClient implements HostBackups {
  readonly endpoint: string;
  readonly #directory: string;

  constructor(endpoint: string, directory: string) {
    this.endpoint = endpoint;
    this.#directory = directory;
  }

  /** What the host has gathered from all hosts that it reaches. It needs no majority. */
  pollHosts(timeoutMs: number): Promise<HostsAnswer> {
    return this.#call({ method: "GET", path: "/v1/hosts", timeoutMs }, hostsShape);
  }

  async change(change: HostChange, timeoutMs: number | undefined): Promise<void> {
    const body = [Buffer.from(JSON.stringify(change))];
    const request = { path: "/v1/hosts", contentType: "application/json", body, timeoutMs };
    await this.#call({ method: "POST", ...request }, anything);
  }

  /** Removes a group or a set of shards, and resolves with whether the name was in use. */
  async remove(name: string, timeoutMs: number): Promise<boolean> {
    const request = { path: "/v1/hosts/group", query: { name }, timeoutMs };
    return (
      await this.#call(
        { method: "DELETE", ...request },
        objectOf<{ existed: boolean }>({ existed: flag }),
      )
    ).existed;
  }

  async names({ timeoutMs }: CallOptions = {}): Promise<string[]> {
    const shape = objectOf<{ names: readonly string[] }>({ names: listOf(text) });
    return [
      ...(await this.#call({ method: "GET", path: "/v1/hosts/names", timeoutMs }, shape)).names,
    ];
  }

  async find(name: string, { timeoutMs }: CallOptions = {}): ReturnType<HostBackups["find"]> {
    const request = { path: "/v1/hosts/group", query: { name }, timeoutMs };
    const { count } = await this.#call(
      { method: "GET", ...request },
      objectOf<{ count: number }>({ count: whole }),
    );
    const backups = Array.from({ length: Math.max(1, count) }, (_, shard) => ({
      shard,
      file: (options: CallOptions = {}) => this.#backup(name, shard, options),
    }));
    return { count, backups };
  }

  async restore(
    ...[restored, states, { timeoutMs } = {}]: Parameters<HostBackups["restore"]>
  ): Promise<NodeId[]> {
    async function* body(): AsyncGenerator<Uint8Array> {
      yield Buffer.from(`${JSON.stringify({ ...restored, states })}\n`);
      for (const state of states) yield* state.content();
    }
    const request = { path: "/v1/hosts/restore", body: body(), timeoutMs };
    const shape = objectOf<{ hosts: readonly NodeId[] }>({ hosts: listOf(whole) });
    return [...(await this.#call({ method: "POST", ...request }, shape)).hosts];
  }

  async *#backup(
    name: string,
    shard: number,
    { timeoutMs }: CallOptions,
  ): AsyncGenerator<Uint8Array> {
    const query = { name, shard: String(shard) };
    const response = await this.#send({
      method: "GET",
      path: "/v1/hosts/backup",
      query,
      timeoutMs,
    });
    const { socket } = response;
    try {
      for await (const chunk of response as AsyncIterable<unknown>) {
        if (chunk instanceof Uint8Array) yield chunk;
      }
    } catch (error) {
      throw this.#lost(error, false);
    } finally {
      socket.destroy();
    }
    const trailer = response.trailers["x-quorate-error"];
    if (trailer === undefined) return;
    const body = Buffer.from(trailer, "base64");
    const { status } = decodeJson(
      body.toString(),
      "the trailer",
      objectOf<{ status: number }>({ status: whole }),
      refuse,
    );
    throw decodeRefusal({ method: "GET", status, headers: {}, body });
  }

  async #call<Answer>(call: HostRequest, shape: Shape<Answer>): Promise<Answer> {
    const body = await this.#bodyOf(await this.#send(call), call);
    return decodeJson(body.toString(), "the answer", shape, refuse);
  }

  /** Reads the answer, and ends its connection, on which a refused restore may still be sending. */
  async #bodyOf(response: IncomingMessage, { method }: HostRequest): Promise<Buffer> {
    const { socket } = response;
    try {
      return await buffer(response);
    } catch (error) {
      throw this.#lost(error, method !== "GET");
    } finally {
      socket.destroy();
    }
  }

  /** Resolves with the head of a successful answer. Also rejects with any error of the body that is sent. */
  async #send(call: HostRequest): Promise<IncomingMessage> {
    const { method, timeoutMs, contentType = "application/octet-stream" } = call;
    const { socket } = await memberSocketIn(this.#directory).catch((error: unknown) => {
      throw this.#lost(error, false);
    });
    // With "close", the host would hang up after a refusal, and a failed write could hide its reason.
    const headers = {
      connection: "keep-alive",
      "content-type": contentType,
      ...(timeoutMs !== undefined && { "x-quorate-timeout-ms": String(timeoutMs) }),
    };
    const path = call.query
      ? `${call.path}?${new URLSearchParams(call.query).toString()}`
      : call.path;
    const request = startRequest({ createConnection: () => socket, method, path, headers });
    const silenceMs = (timeoutMs ?? adminTimeoutMsMax) + marginMs;
    socket.setTimeout(silenceMs, () =>
      request.destroy(new Error(`nothing came for ${silenceMs} ms`)),
    );
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request.on("response", resolve);
      // A host does nothing before the body has ended.
      request.on("error", (error) =>
        reject(this.#lost(error, method !== "GET" && request.writableEnded)),
      );
      writeBody(request, call.body ?? []).catch((error: unknown) => {
        reject(asError(error));
        request.destroy();
      });
    });
    const { statusCode: status = 0 } = response;
    if (status === 200) return response;
    throw decodeRefusal({ method, status, headers: {}, body: await this.#bodyOf(response, call) });
  }

  #lost(cause: unknown, mayHaveApplied: boolean): ApiError {
    const message = `the host at ${this.endpoint} has given no answer: ${messageOf(cause)}`;
    return new ApiError(mayHaveApplied ? "no_answer" : "unavailable", message, { cause });
  }
}

/** Sends `body` as fast as the host reads it, and stops when the request has closed. */
async function writeBody(
  request: ClientRequest,
  body: NonNullable<HostRequest["body"]>,
): Promise<void> {
  const closed = new AbortController();
  request.once("close", () => closed.abort());
  for await (const chunk of body) {
    if (!request.write(chunk)) {
      await once(request, "drain", { signal: closed.signal }).catch(ignoreError);
    }
    if (closed.signal.aborted) return;
  }
  request.end();
}

function refuse(problem: string): never {
  throw new ApiError("bad_answer", problem);
}
