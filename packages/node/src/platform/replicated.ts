import { inspect } from "node:util";
import {
  type Platform,
  type Replicated,
  replicatedOn,
  type ReplicatedOptions,
} from "@quorate/typed";
import { NodeClock } from "../system/clock.ts";
import { findImpurity } from "../system/impurity.ts";
import { environmentVariable } from "../system/variables.ts";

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
  const platform: Platform = {
    clock: new NodeClock(),
    isDevelopment: environmentVariable("NODE_ENV") !== "production",
    findImpurity,
    warn: (error) => process.emitWarning(`a listener of onApplied threw ${inspect(error)}`),
    notify: (message) => process.emitWarning(message),
  };
  return replicatedOn(platform, options);
}
