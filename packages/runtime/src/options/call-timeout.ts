// Typed state and sessions are given only a replica, and keep one deadline across several of its calls.

/** The symbol is registered, since another loaded instance of the library may have started the replica. */
const key = Symbol.for("quorate.callTimeoutMs");

/** These calls are to outlast an election, even if the replica has a short timeout for single attempts. */
const retryingMsMin = 5000;

/** Notes the option `callTimeoutMs` on a replica that users get. */
export function setCallTimeout(replica: object, callTimeoutMs: number | undefined): void {
  Object.defineProperty(replica, key, { value: callTimeoutMs });
}

/** Returns the default timeout of typed calls and sessions on `replica`, in milliseconds. */
export function retryingTimeoutMsOf(replica: object): number {
  const callTimeoutMs: unknown = Reflect.get(replica, key);
  return Math.max(retryingMsMin, typeof callTimeoutMs === "number" ? callTimeoutMs : 0);
}
