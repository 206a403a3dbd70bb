// What `handler` of typed state takes and gives. The types need none of Node.js, and the checks load no HTTP.
import type { Untyped } from "@quorate/coordinate";
import { checkFlag, shown } from "@quorate/core";
import type { Host } from "@quorate/host";
import { refuse } from "@quorate/runtime";
import type { ArgumentsOf, ReplicatedReplica } from "@quorate/typed";

/**
 * What a handler serves: a replica, or the groups of a host whose state machine is the handler's definition. A
 * function gets the client's option `group`, and can for example choose a shard by it. A host, and a function that
 * uses that name, need the option `allowsGroup`.
 */
export type HandlerSource =
  | ReplicatedReplica
  | Host
  | ((group: string) => ReplicatedReplica | PromiseLike<ReplicatedReplica>);

type CallsOf<Functions, Kind> = {
  readonly [Name in keyof Functions]: {
    readonly kind: Kind;
    readonly name: Name;
    /** The arguments, as the schemas have returned them. If they are invalid, reading one throws, which refuses the call. */
    readonly args: ArgumentsOf<Functions[Name]>;
    /** The group that the client has named, or an empty string. */
    readonly group: string;
  };
}[keyof Functions];

/** A call that a client wants to make. A live query is a `query` too. */
export type HandlerCall<Commands, Queries> =
  | CallsOf<Commands, "command">
  | CallsOf<Queries, "query">;

type Identity = string | undefined | null | false;

/** The options of `handler`. */
export interface HandlerOptions<Call> {
  /**
   * Decides about each call, and about each live query whenever its stream is renewed, which happens about
   * every 30 seconds. It gets the request as your framework made it. Return the identity of the caller, such as
   * the id of a user, to allow the call. Sessions and idempotency keys belong to that identity. Return undefined,
   * false or an empty string to refuse the call with `permission_denied`. To limit the rate of calls, throw a
   * `RaftError` with the code `busy`, which the client gets with status 429.
   *
   * If the function declares no parameter, it is taken to check no login. The handler then refuses a host name
   * that could be a website's, if the request has come to a loopback address or through `fetch`.
   */
  readonly access: (request: Untyped, call: Call) => Identity | PromiseLike<Identity>;
  /**
   * Decides whether the caller to whom `access` has given `identity` may use `group`. With this option, every
   * call must name a group, and without it, none may.
   *
   * @default the handler serves one group. A host, and a function that declares a parameter, are refused
   */
  readonly allowsGroup?:
    | ((identity: string, group: string) => boolean | PromiseLike<boolean>)
    | undefined;
  /**
   * The other origins whose pages may call the handler, with their cookies, such as `https://shop.example.com`.
   *
   * @default browsers may call only from the handler's own origin
   */
  readonly origins?: readonly string[] | undefined;
  /**
   * Whether clients may call the commands that are listed in `migrations`.
   *
   * @default false
   */
  readonly allowsMigrations?: boolean | undefined;
  /**
   * Receives each error that is hidden from a client, as the `cause` of one whose message ends with an id. The
   * client gets that id too. Hidden are the faults of the server, what `access` or a schema throws, and what a
   * function throws, unless that is a failed constraint, or its class is your own and is listed in `errors`.
   *
   * @default errors are printed on standard error
   */
  readonly onError?: ((error: Error) => unknown) | undefined;
}

/** Typed state for remote clients, for a path of an application's own server. */
export interface Handler {
  /** Answers a request of `node:http`, Express, Fastify or NestJS. Never rejects. */
  (request: Untyped, response: Untyped): Promise<void>;
  /** Answers a web `Request`, as a route handler of Next.js or Hono does. Never rejects. */
  readonly fetch: (request: Request) => Promise<Response>;
}

const optionNames = ["access", "allowsGroup", "origins", "allowsMigrations", "onError"];

/** Throws `invalid_options` unless the arguments of `handler`, which may come from JavaScript, are right. */
export function checkHandler(source: HandlerSource, options: HandlerOptions<never>): void {
  const isObject = typeof source === "object" && source !== null;
  if (typeof source !== "function" && !(isObject && ("propose" in source || "shards" in source))) {
    refuse(
      "handler needs a replica, a host, or a function that returns a replica: await the start first",
    );
  }
  if (typeof options?.access !== "function") {
    refuse(
      "handler needs the option access: a function that returns the identity of a caller who may call",
    );
  }
  const unknown = Object.keys(options).find((name) => !optionNames.includes(name));
  if (unknown !== undefined) {
    refuse(`unknown option ${shown(unknown)}: there are ${optionNames.join(", ")}`);
  }
  const { origins = [], allowsMigrations = false, allowsGroup } = options;
  const servesMany = typeof source === "function" ? source.length > 0 : !("propose" in source);
  if ((servesMany || allowsGroup !== undefined) && typeof allowsGroup !== "function") {
    refuse(
      "a handler for many groups needs the option allowsGroup, which says who may use which group: " +
        "for example (identity, group) => identity === group, or () => true if every caller may use all",
    );
  }
  if (allowsGroup !== undefined && typeof source !== "function" && !servesMany) {
    refuse("this handler serves one replica, so it cannot have the option allowsGroup");
  }
  checkFlag("allowsMigrations", allowsMigrations);
  if (!Array.isArray(origins)) refuse(`origins must be a list: got ${shown(origins)}`);
  for (const origin of options.origins ?? []) {
    if (origin !== "null" && URL.parse(origin)?.origin === origin) continue;
    refuse(`an origin is written like https://example.com, without a path: got ${shown(origin)}`);
  }
}
