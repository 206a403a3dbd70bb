import { replicated as withoutHandler } from "@quorate/node";
import {
  checkHandler,
  type Handler,
  type HandlerCall,
  type HandlerOptions,
  type HandlerSource,
  type TypedHandler,
  type UntypedCall,
} from "@quorate/server/internal";
import type { Replicated as WithoutHandler, ReplicatedOptions, Servable } from "@quorate/typed";

/** What lets remote clients call a definition. */
export interface WithHandler<Commands, Queries> {
  /**
   * Creates a request handler that serves the commands, queries and live queries to `connect` of
   * `quorate/connect`, and to any HTTP client in JSON. You can mount it under any path. Throws `invalid_options`
   * if an argument is wrong.
   *
   * Only functions that have an entry in `schemas` can be called. The schemas run first, and `access` then sees
   * what the function would get. Only a caller that `access` allows is told why its arguments are invalid.
   * A request has at most 1 MiB, and its arguments at most 32 levels.
   */
  handler(source: HandlerSource, options: HandlerOptions<HandlerCall<Commands, Queries>>): Handler;
}

/**
 * The definition of typed state, as `replicated` returns it. It holds no state itself, so any
 * number of replicas can be started with it.
 *
 * If you wrap the result of `newStateMachine` in a state machine of your own, the group no longer checks
 * which members have a command. To replace only its `snapshots`, use `Object.assign`.
 */
export interface Replicated<State, Commands, Queries>
  extends WithoutHandler<State, Commands, Queries>, WithHandler<Commands, Queries> {}

/**
 * Creates a state machine from a state object and plain functions. Encoding, snapshots, digests and
 * sessions are provided. Throws `invalid_options` if an option is wrong.
 *
 * Snapshots and digests block the event loop only while they list the keys of a large collection, which is
 * quicker for a `Map` than for an object. With `digestEveryCount`, commands wait if a digest is due before
 * the last one has ended.
 *
 * @example
 * ```ts
 * import { replicated, startReplica } from "quorate";
 *
 * const counter = replicated({
 *   initial: () => ({ count: 0 }),
 *   commands: { add: (state, n: number) => (state.count += n) },
 *   queries: { count: (state) => state.count },
 * });
 * const cluster = { 1: "127.0.0.1:7001" };
 * const replica = await startReplica({ id: 1, cluster, dataDir: "data/1", stateMachine: counter });
 * console.log(await counter.on(replica).add(2));
 * ```
 */
export function replicated<State extends object, Commands, Queries = unknown>(
  options: ReplicatedOptions<State, Commands, Queries>,
): Replicated<State, Commands, Queries> {
  return withHandler(withoutHandler(options));
}

/** Gives `definition` its method `handler`. */
export function withHandler<Definition extends { readonly servable: Servable }>(
  definition: Definition,
): Definition & { handler(source: HandlerSource, options: HandlerOptions<never>): Handler } {
  const handler = (source: HandlerSource, options: HandlerOptions<UntypedCall>): Handler => {
    checkHandler(source, options);
    const load = async (): Promise<TypedHandler> => {
      const { TypedHandler } = await import("./http.ts");
      return new TypedHandler({ replicated: definition, source, options });
    };
    // A deploy may have replaced the package's files by the time of the first request.
    const loading = load();
    const handle = async (...given: Parameters<TypedHandler["serveNode"]>): Promise<void> =>
      (await loading).serveNode(...given);
    const fetch = async (request: Request): Promise<Response> => (await loading).serveWeb(request);
    return Object.assign(handle, { fetch });
  };
  return Object.assign(definition, { handler });
}
