import { RaftError, shown } from "@quorate/core";
import {
  type CallOptions,
  checkCallOptions,
  defaultCallTimeoutMs,
  idempotencyKeyOf,
  refuse,
} from "@quorate/runtime";
import {
  decodeTypedResult,
  encodeData,
  type ErrorClass,
  errorClassesOf,
  ownArguments,
  valueOf,
} from "@quorate/typed";
import { ApiError } from "../api/error.ts";
import { raftErrorOf } from "../api/raft-error.ts";
import { dataIn, progressHeader, typedPaths } from "../api/typed.ts";
import { fromFields } from "../calls/decode.ts";
import { jsonBody } from "../calls/request.ts";
import { RetryingRequests } from "../calls/retrying.ts";
import { withTimeLeft } from "../calls/scope.ts";
import { fetchTransport, parseHandlerUrl } from "./fetch-transport.ts";
import { type LiveStatus, Snapshots, type Subscribable } from "./snapshots.ts";
import { RemoteWatches } from "./watches.ts";

/** The options of `connect`. */
export interface ConnectOptions {
  /**
   * Is sent with every request as `authorization: Bearer TOKEN`, for the handler's `access` to check.
   *
   * @default none, as for a login by cookie on the same origin
   */
  readonly token?: string | undefined;
  /** The name of the group, if the handler serves many. */
  readonly group?: string | undefined;
  /**
   * The option `errors` of the definition, so that `instanceof` works for those classes.
   *
   * @default only the built-in classes. Other errors keep their name, message and fields
   */
  readonly errors?: Readonly<Record<string, ErrorClass>> | undefined;
  /**
   * The timeout of a call, over all attempts, in milliseconds.
   *
   * @default 5000
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Sends the requests, for example to renew a token, or to include the cookies of another origin.
   *
   * @default the global `fetch`
   */
  readonly fetch?: typeof fetch | undefined;
}

/** The options of one call through a client. */
export interface RemoteCallOptions extends CallOptions {
  /** As the option of `on`. Each identity that the handler's `access` returns has keys of its own. */
  readonly idempotencyKey?: Uint8Array | string | undefined;
}

/** The type of a result of `replicated`. */
interface Definition {
  on(replica: never): unknown;
  watch(replica: never): unknown;
}

/**
 * The commands and queries of a definition, as `on` gives them. If one of them is called `with` or `watch`, call it
 * on the result of `with()`.
 */
export type Connected<D extends Definition> = Omit<ReturnType<D["on"]>, "with" | "watch"> & {
  /** Returns the commands and queries, with `options` for each call. */
  with(options?: RemoteCallOptions): ReturnType<D["on"]>;
  /**
   * Returns the live queries, as `watch` of the definition does. A loop goes on at another endpoint if its own
   * fails, or loses its leader, and pauses in a hidden tab. A client can have 256 live queries at a time.
   */
  watch(options?: CallOptions): ReturnType<D["watch"]>;
};

/**
 * Returns a client of typed state, which calls the definition's `handler` at any of `endpoints`. It needs only
 * `fetch`, so it also runs in a browser. It connects at the first call, and need not be closed.
 *
 * A command takes effect at most once, however often the client has to repeat it at other endpoints. Queries are
 * linearizable. Calls reject as those of `on` do, and with `permission_denied` if the handler's `access` refuses
 * them. Throws `invalid_options` if an argument is wrong.
 *
 * @example
 * ```ts
 * import { replicated } from "quorate";
 * import { connect } from "quorate/connect";
 *
 * const counter = replicated({
 *   initial: () => ({ count: 0 }),
 *   commands: { add: (state, n: number) => (state.count += n) },
 * });
 * const client = connect<typeof counter>(["https://example.com/counter"], { token: "secret" });
 * console.log(await client.add(2));
 * ```
 */
export function connect<D extends Definition>(
  endpoints: string | readonly string[],
  options: ConnectOptions = {},
): Connected<D> {
  const client = new TypedClient(typeof endpoints === "string" ? [endpoints] : endpoints, options);
  const calls = (given: RemoteCallOptions = {}, own = {}): object =>
    methods(own, (name, args) => client.call(name, args, given));
  const watch = (given: CallOptions = {}): object =>
    methods({}, (name, args) => client.watch(name, args, given));
  const connected = calls({}, { with: (given?: RemoteCallOptions) => calls(given), watch });
  clients.set(connected, client);
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- only the server knows the functions
  return connected as Connected<D>;
}

/** What a live query knows at one moment. */
export interface LiveSnapshot<Data> {
  /** The latest answer. It is undefined before the first, and while the query throws. */
  readonly data: Data | undefined;
  /** What the query has thrown in the present state, or the error that has ended the live query. */
  readonly error: unknown;
  /** False before the first answer, without a server, in a hidden tab, and once an error has ended the live query. */
  readonly isCurrent: boolean;
}

/** A live query that runs while it has subscribers. */
export interface LiveQuery<Data> extends Subscribable<LiveSnapshot<Data>> {
  /** Is equal for live queries with the same name and arguments. */
  readonly key: string;
}

/** The live queries of a client, by name. */
export type LiveQueries<Client extends { watch(): unknown }> = {
  [Name in keyof ReturnType<Client["watch"]>]: ReturnType<Client["watch"]>[Name] extends (
    ...args: infer Args
  ) => AsyncIterable<infer Data>
    ? { args: Args; data: Data }
    : never;
};

/**
 * Returns the query `name` of a client as an object for a user interface. Nothing is sent until somebody
 * subscribes, so a server can render its first snapshot. Throws `invalid_argument` unless `args` are plain data.
 *
 * Unlike a loop over `watch`, it has no timeout, and goes on if the query throws. After an error that has ended it,
 * it begins anew once all subscribers have left, and another comes.
 */
export function liveQuery<
  Client extends { watch(): unknown },
  Name extends keyof LiveQueries<Client> & string,
>(
  client: Client,
  name: Name,
  ...args: LiveQueries<Client>[Name]["args"]
): LiveQuery<LiveQueries<Client>[Name]["data"]> {
  return clientOf(client).live(name, args);
}

/** Tells whether the live queries of a client are current. Always returns the same object for one client. */
export function liveStatus(client: { watch(): unknown }): Subscribable<LiveStatus> {
  return clientOf(client).status;
}

/** A client has no further methods, since a definition may have a function of any name. */
const clients = new WeakMap<object, TypedClient>();

function clientOf(connected: object): TypedClient {
  const client = clients.get(connected);
  if (client !== undefined) return client;
  throw new RaftError("invalid_argument", "the client must be a result of connect");
}

/** An object with the methods in `own`, and one for every other name. It is not taken for a promise. */
function methods(own: object, call: (name: string, args: unknown[]) => unknown): object {
  return new Proxy(own, {
    get(_, name): unknown {
      if (typeof name === "symbol" || name === "then" || name === "toJSON") return undefined;
      return Object.hasOwn(own, name)
        ? Reflect.get(own, name)
        : (...args: unknown[]) => call(name, args);
    },
  });
}

class TypedClient {
  readonly #requests: RetryingRequests;
  readonly #watches: RemoteWatches;
  readonly #errors: ReadonlyMap<string, ErrorClass>;
  /** The query string of every request, with its question mark. */
  readonly #query: string;
  /** The functions that a server has said to be commands. */
  readonly #commands = new Set<string>();

  constructor(endpoints: readonly string[], options: ConnectOptions) {
    if (!Array.isArray(endpoints) || endpoints.length === 0) {
      refuse("endpoints must be a list of URLs");
    }
    const unknown = unknownIn(options, "connect");
    if (unknown !== undefined) refuse(unknown);
    const { token, group, timeoutMs = defaultCallTimeoutMs, fetch: send = fetch } = options;
    if (token !== undefined && !(typeof token === "string" && /^[\x21-\x7e]+$/.test(token))) {
      refuse("token must consist of visible ASCII characters");
    }
    if (group !== undefined && !(typeof group === "string" && group.isWellFormed())) {
      refuse(`group must be the name of a group: got ${shown(group)}`);
    }
    const problem = checkCallOptions({ timeoutMs });
    if (problem !== undefined) refuse(problem.reason);
    this.#errors = errorClassesOf(options.errors);
    this.#query = group === undefined ? "" : `?group=${encodeURIComponent(group)}`;
    this.#requests = new RetryingRequests({
      transport: fetchTransport(
        send,
        token === undefined ? {} : { authorization: `Bearer ${token}` },
      ),
      endpoints: endpoints.map(parseHandlerUrl),
      timeoutMs,
      attemptMs: 2000,
      retriesGateways: true,
      // The body parser of Express takes 100 kB, and logs each request that it refuses.
      batchBytesMax: 80_000,
      opener: ({ path, body = jsonBody({}) }) => ({
        path: path.replace(typedPaths.call, typedPaths.session),
        body,
      }),
    });
    this.#watches = new RemoteWatches(this.#requests, typedPaths.watch + this.#query);
  }

  async call(name: string, args: readonly unknown[], options: RemoteCallOptions): Promise<unknown> {
    checkOptions(options, "with");
    const result = await this.#resultOf(name, args, options).catch((thrown: unknown) => {
      const error = raftErrorOf(thrown);
      if (options.signal?.aborted !== true || !(error instanceof RaftError)) throw error;
      const details = { outcome: error.outcome, cause: options.signal.reason };
      throw new RaftError("aborted", "the call was aborted", details);
    });
    return valueOf(decodeTypedResult(result, this.#errors));
  }

  async *watch(name: string, args: readonly unknown[], options: CallOptions): AsyncGenerator {
    if (options.signal?.aborted === true) return;
    checkOptions(options, "watch");
    for await (const result of this.#watches.follow({ name, data: dataOf(name, args) }, options)) {
      yield valueOf(decodeTypedResult(result, this.#errors));
    }
  }

  get status(): Subscribable<LiveStatus> {
    return this.#watches.status;
  }

  live(name: string, args: readonly unknown[]): LiveQuery<unknown> {
    const call = { name, data: dataOf(name, args) };
    const first = { data: undefined, error: undefined, isCurrent: false };
    const snapshots: Snapshots<LiveSnapshot<unknown>> = new Snapshots(first, () => {
      let last: Uint8Array | undefined;
      snapshots.update({ error: undefined });
      const leave = this.#watches.listen(call, ({ latest, failure, isCurrent = false }) => {
        if (latest !== undefined && latest !== last) snapshots.update(this.#shown((last = latest)));
        snapshots.update({ isCurrent, ...(failure !== undefined && { error: failure }) });
      });
      return () => {
        leave();
        snapshots.update({ isCurrent: false });
      };
    });
    const { subscribe, getSnapshot } = snapshots;
    return { key: `${name} ${call.data}`, subscribe, getSnapshot };
  }

  #shown(result: Uint8Array): Omit<LiveSnapshot<unknown>, "isCurrent"> {
    try {
      return { data: valueOf(decodeTypedResult(result, this.#errors)), error: undefined };
    } catch (error) {
      return { data: undefined, error };
    }
  }

  async #resultOf(
    name: string,
    args: readonly unknown[],
    options: RemoteCallOptions,
  ): Promise<Uint8Array> {
    const { idempotencyKey, signal, timeoutMs } = options;
    const key = idempotencyKey === undefined ? undefined : idempotencyKeyOf(idempotencyKey);
    const scope = this.#requests.scopeOf({ signal, timeoutMs });
    const target = encodeURIComponent(name) + this.#query;
    const body = jsonBody({ data: dataOf(name, args) });
    const request = { method: "POST", body, isBatchable: true } as const;
    if (!this.#commands.has(name)) {
      const asked = {
        ...request,
        path: typedPaths.query + target,
        headers: { [progressHeader]: "1" },
        need: "ready",
        isRead: true,
      } as const;
      const reply = await this.#requests
        .call(asked, withTimeLeft(scope, { signal }))
        .catch(throwHarmless);
      const answer = fromFields({ ...reply, method: "GET" }, (fields) =>
        fields.boolean("isCommand") === true ? undefined : fields.require("data", dataIn(fields)),
      );
      if (answer !== undefined) return answer;
      this.#commands.add(name);
      if (scope.isOverdue()) {
        throw new ApiError("unavailable", "no time was left to send the command");
      }
    }
    const reply = await this.#requests.write(
      { ...request, path: typedPaths.call + target },
      withTimeLeft(scope, { signal }),
      key && { "x-quorate-idempotency-hex": key.toHex() },
    );
    return fromFields(reply, (fields) => fields.require("data", dataIn(fields)));
  }
}

/** The options that each function takes. Any other would be dropped, although its caller may rely on it. */
const optionNames = {
  connect: ["token", "group", "errors", "timeoutMs", "fetch"],
  with: ["idempotencyKey", "signal", "timeoutMs"],
  watch: ["signal", "timeoutMs"],
};

/** Says which of `options` the function `taker` does not have, if any. */
function unknownIn(options: object, taker: keyof typeof optionNames): string | undefined {
  const name = Object.keys(options).find((each) => !optionNames[taker].includes(each));
  if (name === undefined) return undefined;
  const remedy = optionNames.with.includes(name)
    ? `give it to one call, as in client.with({ ${name} })`
    : `there are ${optionNames[taker].join(", ")}`;
  return `${taker} has no option ${shown(name)}: ${remedy}`;
}

/** Throws `invalid_argument`, or `aborted`. */
function checkOptions(options: CallOptions, taker: "with" | "watch"): void {
  const refusal = checkCallOptions(options);
  if (refusal !== undefined) throw refusal;
  const unknown = unknownIn(options, taker);
  if (unknown !== undefined) throw new RaftError("invalid_argument", unknown);
}

/** Whatever has answered a request for a query, it has changed nothing. */
function throwHarmless(error: unknown): never {
  throw error instanceof ApiError ? error.withOutcome("not-applied", error.cause) : error;
}

/** Throws `invalid_argument` unless the arguments are plain data. */
function dataOf(name: string, args: readonly unknown[]): string {
  return encodeData(ownArguments(name, args)).toBase64();
}
