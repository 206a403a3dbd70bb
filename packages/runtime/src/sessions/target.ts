// A host returns a new object for each call of `host.replica`, and those of one group pass their calls to the
// same replica. A session belongs to that replica, or a program would open one for each of its requests.

/** The symbol is registered, so that every loaded instance of the library in a process finds the target. */
const key = Symbol.for("quorate.target");

/** Declares that `view` passes its calls to the replica that `current` returns at the time. */
export function setTarget(view: object, current: () => object): void {
  Object.defineProperty(view, key, { value: current });
}

/** Returns the replica that `replica` passes its calls to now, or else `replica` itself. */
export function targetOf<Target extends object>(replica: Target): Target {
  const view: Target & { readonly [key]?: () => Target } = replica;
  return view[key]?.() ?? replica;
}
