import { assert } from "@quorate/core";
import { ReplicaLoop } from "../src/loop/loop.ts";
import type { Components } from "../src/loop/components.ts";

const started = new WeakMap<object, Components>();

// A replica keeps its components private, so they are noted when its loop starts. Nothing else changes.
const { start } = ReplicaLoop.prototype;
ReplicaLoop.prototype.start = function (this: ReplicaLoop, replica): void {
  started.set(replica, this.components);
  start.call(this, replica);
};

/** Returns the components that `openReplica` has built for `replica`. */
export function componentsOf(replica: object): Components {
  const components = started.get(replica);
  assert(
    components !== undefined,
    "the replica was opened from source, after this module was loaded",
  );
  return components;
}
