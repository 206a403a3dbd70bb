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

/** What typed state needs of Node.js. */
export function typedPlatform(): Platform {
  return {
    clock: new NodeClock(),
    isDevelopment: environmentVariable("NODE_ENV") !== "production",
    findImpurity,
    warn: (error) => process.emitWarning(`a listener of onApplied threw ${inspect(error)}`),
    notify: (message) => process.emitWarning(message),
  };
}

/** Typed state on Node.js, without its handler. Throws `invalid_options`. */
export function replicated<State extends object, Commands, Queries = unknown>(
  options: ReplicatedOptions<State, Commands, Queries>,
): Replicated<State, Commands, Queries> {
  return replicatedOn(typedPlatform(), options);
}
