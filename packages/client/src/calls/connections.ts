import type { LookupAddress } from "node:dns";
import {
  Agent,
  type AgentOptions,
  type ClientRequest as Request,
  type OutgoingHttpHeaders,
  request as startRequest,
} from "node:http";
import { Agent as SecureAgent, request as startSecureRequest } from "node:https";
import type { LookupFunction, Socket } from "node:net";
import { newLookup } from "@quorate/node";
import type { Context } from "@quorate/runtime";
import { checkToken, type ClientCredentials, loginHeader } from "./credentials.ts";
import { directoryOf } from "./dir.ts";
import { presentOf } from "./renewal.ts";
import { UsableTls } from "./tls.ts";
import type { Lane } from "./transport.ts";

/** A request, without its body. */
export interface RequestHead {
  readonly endpoint: URL;
  readonly method: string;
  /** The path and the query, percent-encoded; sent unchanged. */
  readonly path: string;
  readonly headers: OutgoingHttpHeaders;
  readonly lane?: Lane | undefined;
}

/** The host of an endpoint. The brackets of an IPv6 address belong only in the URL. */
export function hostOf({ hostname }: URL): string {
  return hostname.replace(/^\[|\]$/g, "");
}

interface Agents {
  readonly plain: Agent;
  readonly secure: SecureAgent;
  readonly direct: Agent;
}

/** Credentials as requests carry them. An agent shares a connection only among requests with the same `tls`. */
interface UsableCredentials {
  readonly from: ClientCredentials;
  readonly headers: OutgoingHttpHeaders;
  readonly tls: Pick<UsableTls, "ca" | "cert" | "key">;
}

function usable(from: ClientCredentials): UsableCredentials {
  const { token, user, tls = {} } = from;
  checkToken(token);
  const headers: OutgoingHttpHeaders =
    token === undefined ? {} : { authorization: `Bearer ${token}` };
  if (user !== undefined) headers["x-quorate-login"] = loginHeader(user);
  return { from, headers, tls: tls instanceof UsableTls ? tls : new UsableTls(tls) };
}

const portOf: Readonly<Record<string, number>> = { "http:": 80, "https:": 443 };

/** The connections of a client, which are kept for further requests, and their settings. */
export class ClientConnections {
  /** The context in which requests start. */
  readonly #context: Context;
  readonly #agents: Record<Lane, Agents>;
  readonly #credentials: ClientCredentials;
  #inUse: UsableCredentials;
  readonly #order = new AddressOrder(newLookup());
  #isClosed = false;

  /**
   * An idle connection is kept for `idleMs` milliseconds. Throws `invalid_argument` for credentials that
   * no request could use.
   */
  constructor(credentials: ClientCredentials, idleMs: number, context: Context = (work) => work()) {
    this.#context = context;
    this.#credentials = credentials;
    this.#inUse = usable(presentOf(credentials));
    const { lookup } = this.#order;
    const agents = (options: AgentOptions): Agents => ({
      plain: new Agent({ ...options, lookup }),
      secure: new SecureAgent({ ...options, lookup, rejectUnauthorized: true }),
      direct: newDirectoryAgent(options),
    });
    this.#agents = {
      ordinary: agents({ keepAlive: true, maxSockets: 64, timeout: idleMs }),
      urgent: agents({ keepAlive: true, maxSockets: 32, timeout: idleMs }),
      hedge: agents({ keepAlive: true, maxSockets: 32, timeout: idleMs }),
      probe: agents({ keepAlive: true, timeout: idleMs }),
      stream: agents({}),
      turn: agents({ keepAlive: true, maxSockets: 64, timeout: idleMs }),
    };
  }

  /** Whether the connections are closed, so that no request can succeed any more. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Starts a request, whose body must still be sent. */
  start({ endpoint, method, path, headers, lane = "ordinary" }: RequestHead): Request {
    const { protocol, port } = endpoint;
    const present = presentOf(this.#credentials);
    if (present !== this.#inUse.from) this.#inUse = usable(present);
    const options = {
      host: hostOf(endpoint),
      port: port === "" ? portOf[protocol] : Number(port),
      method,
      path,
      headers: { ...this.#inUse.headers, ...headers },
    };
    const { plain, secure, direct } = this.#agents[lane];
    const socketPath = directoryOf(endpoint);
    const route = socketPath === undefined ? { agent: plain } : { agent: direct, socketPath };
    const request = this.#context(() =>
      protocol === "https:"
        ? startSecureRequest({ agent: secure, ...this.#inUse.tls, ...options })
        : startRequest(Object.assign(options, route)),
    );
    // Even a destroyed agent makes connections, at first for requests that were waiting for one.
    request.once("socket", () => {
      if (this.#isClosed) request.destroy(new Error("the client was closed"));
    });
    return request;
  }

  /**
   * The node that got `request` has not served it. If the name of `endpoint` stands for others too, the
   * next requests go to one of those.
   */
  avoid(endpoint: URL, request: Request): void {
    const address = request.socket?.remoteAddress;
    if (address === undefined || !this.#order.onFailure(hostOf(endpoint), address)) return;
    request.shouldKeepAlive = false;
    const agents = Object.values(this.#agents).flatMap(({ plain, secure }) => [plain, secure]);
    const idle = agents.flatMap(({ freeSockets }) =>
      Object.values(freeSockets).flatMap((all = []) => all),
    );
    for (const socket of idle) if (socket.remoteAddress === address) socket.destroy();
  }

  /** Ends all connections. Requests in progress fail. */
  close(): void {
    this.#isClosed = true;
    for (const { plain, secure, direct } of Object.values(this.#agents)) {
      plain.destroy();
      secure.destroy();
      direct.destroy();
    }
  }
}

async function connectTo(directory: string): Promise<Socket> {
  const { memberSocketIn } = await import("./directory-socket.ts");
  return (await memberSocketIn(directory)).socket;
}

/**
 * An agent for which `socketPath` names a data directory. It looks for the socket at each new connection,
 * since another process may hold the directory by then.
 */
function newDirectoryAgent(options: AgentOptions): Agent {
  const createConnection = (
    { socketPath = "" }: { readonly socketPath?: string | undefined },
    done: (error: unknown, socket?: Socket) => void,
  ): void => {
    connectTo(socketPath).then((socket) => done(null, socket), done);
  };
  return Object.assign(new Agent(options), { createConnection });
}

/** How many addresses that have failed are remembered. */
const failedCountMax = 256;

/**
 * Orders the addresses of a name that stands for several nodes. Connections go to the first that accepts
 * them, even if its node has no group or is frozen. So one that has failed goes to the end.
 */
class AddressOrder {
  readonly #lookup: LookupFunction;
  /** What each name last stood for. A client has few names. */
  readonly #found = new Map<string, readonly LookupAddress[]>();
  /** The last to fail comes last. */
  #failed: readonly string[] = [];

  constructor(lookup: LookupFunction) {
    this.#lookup = lookup;
  }

  /** The `lookup` for connections. */
  readonly lookup: LookupFunction = (host, options, callback) => {
    this.#lookup(host, { ...options, all: true }, (error, found) => {
      if (error !== null || typeof found === "string") return callback(error, "");
      this.#found.set(host, found);
      const rank = ({ address }: LookupAddress): number => this.#failed.indexOf(address);
      const ordered = found.toSorted((a, b) => rank(a) - rank(b));
      if (options.all === true) callback(null, ordered);
      else callback(null, ordered[0]?.address ?? "", ordered[0]?.family);
    });
  };

  /**
   * The node at `address`, which was reached as `host`, has not served a request. Returns whether that name
   * stands for another node. An address of the other family is probably the same one's.
   */
  onFailure(host: string, address: string): boolean {
    const isAlike = (other: string): boolean => other.includes(":") === address.includes(":");
    const found = this.#found.get(host) ?? [];
    if (!found.some((other) => other.address !== address && isAlike(other.address))) return false;
    const others = this.#failed.filter((other) => other !== address);
    this.#failed = [...others.slice(1 - failedCountMax), address];
    return true;
  }
}
