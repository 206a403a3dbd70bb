import type { CoreView } from "../api/core.ts";
// This is the only import of the runtime that goes against the order of its modules.
import type { Components } from "../loop/components.ts";

/** The fields of `Components` that exist before any module is built, and that every component may use. */
type Resource =
  | "options"
  | "clock"
  | "log"
  | "store"
  | "reserve"
  | "runs"
  | "loop"
  | "events"
  | "background";

/**
 * The `Components` of a replica as one component sees them: the shared resources, the modules in `Names`, and as much
 * of the core as `Core` has. While a component is being built, it may use only the modules that were built before it,
 * and must not call the loop.
 */
export type ComponentsWith<Names extends Exclude<keyof Components, "node">, Core = CoreView> = Pick<
  Components,
  Resource | Names
> & { readonly node: Core };

/** The methods in `Names` of the replica's loop, for a component that needs nothing else of the replica. */
export type LoopWith<Names extends keyof Components["loop"]> = Pick<Components["loop"], Names>;
