// A replica that has failed or was removed keeps that state, so its status does not tell whether it was closed.

/** The symbol is registered, since another loaded instance of the library may have started the replica. */
const key: unique symbol = Symbol.for("quorate.closeWasCalled");

/** Gives `replica` the function that `closeWasCalled` asks. */
export function setCloseWasCalled(replica: object, wasCalled: () => boolean): void {
  Object.defineProperty(replica, key, { value: wasCalled });
}

/** Whether `close` was called on `replica`, or on one of its wrappers. */
export function closeWasCalled(replica: object & { readonly [key]?: () => boolean }): boolean {
  return replica[key]?.() === true;
}
