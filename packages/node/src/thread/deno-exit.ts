// Deno emits no `exit` event for an uncaught exception, an unhandled rejection or `Deno.exit`. Nothing here
// handles an error, so the process ends with the status and the message that it would have had.

/** What to do when Deno ends a process without an `exit` event. */
export interface DenoEnds {
  /** The process dies of an error as soon as this returns. */
  onFatal(): void;
  /** The process exits, but further listeners of the application may still run. */
  onUnload(): void;
}

/** Reports those ends of this Deno process to `ends`, until the returned function is called. */
export function watchDenoEnds(ends: DenoEnds): () => void {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- in Deno, it is one
  const target = globalThis as unknown as EventTarget;
  const onUnload = (): void => ends.onUnload();
  const onError = (event: Event): void => whenUnhandled(event, () => ends.onFatal());
  // A rejection gets here only after all listeners for rejections have passed it on.
  const onMonitored = (_: unknown, origin: string): void => {
    const isHandled =
      process.listenerCount("uncaughtException") > 0 ||
      process.hasUncaughtExceptionCaptureCallback();
    if (origin === "unhandledRejection" && !isHandled) ends.onFatal();
  };
  target.addEventListener("unload", onUnload);
  target.addEventListener("error", onError);
  process.on("uncaughtExceptionMonitor", onMonitored);
  return () => {
    target.removeEventListener("unload", onUnload);
    target.removeEventListener("error", onError);
    process.off("uncaughtExceptionMonitor", onMonitored);
  };
}

/**
 * Calls `onFatal` if `event` stands for an uncaught exception that no listener handles. A later listener may
 * still do so, and no listener can stay the last. But Deno reads `defaultPrevented` after all have run.
 */
function whenUnhandled(event: Event, onFatal: () => void): void {
  // An event that a program dispatches by itself ends nothing, and differs in nothing else.
  if (new Error("where").stack?.includes("reportException (ext:") !== true) return;
  Object.defineProperty(event, "defaultPrevented", {
    configurable: true,
    get(): boolean {
      const isHandled = Reflect.get(Event.prototype, "defaultPrevented", event);
      if (!isHandled && event.eventPhase === 0) onFatal();
      return isHandled;
    },
  });
}
