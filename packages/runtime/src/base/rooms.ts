import type { CoreView } from "../api/core.ts";
// This is the only import of the runtime that goes against the order of its rooms.
import type { Rooms } from "../loop/rooms.ts";

/** The fields of `Rooms` that exist before any room is built, and that every part may use. */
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
 * The `Rooms` of a replica as one part sees them: the shared resources, the rooms in `Names`, and as much of
 * the core as `Core` has. While a part is being built, it may use only the rooms that were built before it,
 * and must not call the loop.
 */
export type RoomsWith<Names extends Exclude<keyof Rooms, "node">, Core = CoreView> = Pick<
  Rooms,
  Resource | Names
> & { readonly node: Core };

/** The methods in `Names` of the replica's loop, for a part that needs nothing else of the replica. */
export type LoopWith<Names extends keyof Rooms["loop"]> = Pick<Rooms["loop"], Names>;
