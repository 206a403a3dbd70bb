import { assert } from "@quorate/core";
import { ReplicaLoop } from "../src/loop/loop.ts";
import type { Rooms } from "../src/loop/rooms.ts";

const started = new WeakMap<object, Rooms>();

// A replica keeps its rooms private, so they are noted when its loop starts. Nothing else changes.
const { start } = ReplicaLoop.prototype;
ReplicaLoop.prototype.start = function (this: ReplicaLoop, replica): void {
  started.set(replica, this.rooms);
  start.call(this, replica);
};

/** Returns the parts that `openReplica` has built for `replica`. */
export function roomsOf(replica: object): Rooms {
  const rooms = started.get(replica);
  assert(rooms !== undefined, "the replica was opened from source, after this module was loaded");
  return rooms;
}
