import { RaftError, recognizeCopies } from "@quorate/core";
import type { StorePlatform } from "./platform.ts";

/**
 * The error with which leases end while an instance is *held back*: it must acknowledge nothing, because
 * another group may take the place of its own. Unlike a lease that was not renewed, one that ends for this
 * reason may have nearly all of its time to live left in the group.
 */
export class HeldBackError extends RaftError {
  static {
    recognizeCopies(this, "HeldBackError");
  }

  constructor() {
    super(
      "unavailable",
      "this instance can hold no lease, lock or job for now, because another group may take the place of " +
        "its own: stop the work, and try again. If this lasts, run quorate status to see what it waits for",
    );
  }
}

/** Calls `listener` whenever the instance begins to be held back, until the returned function is called. */
export function whenHeldBack({ instance }: StorePlatform, listener: () => void): () => void {
  const onChange = (): void => {
    if (instance?.isHeldBack === true) listener();
  };
  instance?.heldBackListeners?.add(onChange);
  return () => void instance?.heldBackListeners?.delete(onChange);
}
