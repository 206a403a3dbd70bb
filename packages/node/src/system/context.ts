import { AsyncResource } from "node:async_hooks";
import type { Context } from "@quorate/runtime";

/**
 * Returns the asynchronous context of the running code. This is much cheaper than
 * `AsyncLocalStorage.snapshot`, and turns on no hooks in a process that has none.
 */
export function captureContext(): Context {
  const resource = new AsyncResource("Quorate");
  return (work) => resource.runInAsyncScope(work);
}
