import type { ReplicaObserver } from "../api/replica-observer.ts";

/** Tells `observer` of all that a replica measures from now on. The observer must not throw. */
export type Observe = (observer: ReplicaObserver) => void;

/** The symbol is registered, since another loaded instance of the library may have started the replica. */
const key: unique symbol = Symbol.for("quorate.observe");

/** Gives `replica` the function that `observeOf` returns. */
export function setObserve(replica: object, observe: Observe): void {
  Object.defineProperty(replica, key, { value: observe });
}

/**
 * Returns the function that adds an observer to `replica`, which all wrappers of that replica share. Returns
 * undefined unless the replica runs on this thread.
 */
export function observeOf(replica: object & { readonly [key]?: Observe }): Observe | undefined {
  return replica[key];
}
