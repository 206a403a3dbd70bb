// A member that has failed does not start again by itself, while its process would go on answering the
// probes of its platform. So a failure that the application does not handle ends the process.
import { beforeClose, type RunningMember } from "@quorate/coordinate";
import { inSection, processWide, RaftError, shortened } from "@quorate/core";
import { booleanOf, environmentVariable, printWarning, UnfakedClock } from "@quorate/node";
import { isPassive, whenAborted } from "@quorate/runtime";

/** How long the application has to close a store that has failed, in milliseconds. */
const failureGraceMs = 15_000;

/** For each store whose failure would end the process, what it does when another store is being opened. */
const onOpening = processWide("failureExits", () => new Set<() => void>());

/** A program that opens a store after another has failed handles that failure, even without closing it. */
export function noteOpening(): void {
  for (const listener of onOpening) listener();
}

/** When a failure ends the process, unless the store is closed in time. */
export type ExitPolicy = "always" | "unless-subscribed" | "never";

/**
 * Returns the policy for a store. One that `isOfGroup` belongs to a service, which a platform restarts. Any
 * other may be the database of a tool, which has other work to do. Throws `invalid_options`.
 */
export function exitPolicyOf(isOfGroup: boolean): ExitPolicy {
  const text = environmentVariable("QUORATE_EXITS_AT_FAILURE")?.trim() ?? "";
  if (text === "") return isOfGroup ? "unless-subscribed" : "never";
  const isOn = booleanOf(text);
  if (isOn !== undefined) return isOn ? "always" : "never";
  throw new RaftError(
    "invalid_options",
    `QUORATE_EXITS_AT_FAILURE must be 1, 0, true or false: got ${shortened(text)}`,
  );
}

/**
 * Ends the process with status 1 if the member fails, and the application neither closes the store, nor
 * opens another, nor, where `policy` lets that count, listens to the events of its replica. Call this before
 * the application has the store.
 */
export function exitAtFailure(
  store: { close(): Promise<void> },
  running: Pick<RunningMember, "member" | "replica" | "stopped">,
  policy: ExitPolicy,
): void {
  if (policy === "never") return;
  const { member, replica, stopped } = running;
  const listenerCount = countListeners(replica);
  let isHandled = false;
  let cancel: (() => void) | undefined;
  const onHandled = (): void => {
    isHandled = true;
    onOpening.delete(onOtherStore);
    cancel?.();
  };
  const onOtherStore = (): void => {
    if (replica.status().state === "failed") onHandled();
  };
  onOpening.add(onOtherStore);
  beforeClose(member, onHandled);
  // The hook runs only once the work under the store's locks has ended, which may take seconds.
  for (const closable of [store, replica]) {
    const close = closable.close.bind(closable);
    closable.close = () => {
      onHandled();
      return close();
    };
  }
  /** Says why the process ends, if the member has stopped by a failure, and nobody listens by now. */
  const reportFailure = (): boolean => {
    onHandled();
    if (policy === "unless-subscribed" && listenerCount() > 0) return false;
    const { state, failure } = replica.status();
    if (state === "failed") printWarning(exitWarning(failure));
    return state === "failed";
  };
  const onStopped = (): void => {
    if (isHandled) return;
    // A process that only ran jobs has nothing left to do, and must not look as if it had finished.
    const onIdle = (): void => {
      if (reportFailure()) process.exitCode ??= 1;
    };
    const timer = new UnfakedClock().setTimer(failureGraceMs, () => {
      // oxlint-disable-next-line unicorn/no-process-exit -- a thrown error could be caught and only logged
      if (reportFailure()) process.exit(1);
    });
    timer.keepAlive?.(false);
    process.on("beforeExit", onIdle);
    cancel = () => {
      timer.cancel();
      process.off("beforeExit", onIdle);
    };
  };
  if (stopped.aborted) onStopped();
  else whenAborted(stopped, onStopped);
}

/**
 * Returns a function that counts the application's listeners of `replica` from now on. One that has been
 * told of a failure stays counted.
 */
function countListeners(replica: RunningMember["replica"]): () => number {
  const listeners = new Set<object>();
  const subscribe = replica.subscribe.bind(replica);
  let countAtFailure = 0;
  subscribe((event) => {
    if (event.kind === "failed") countAtFailure = listeners.size;
  });
  replica.subscribe = (listener) => {
    const unsubscribe = subscribe(listener);
    if (!isPassive(listener)) listeners.add(unsubscribe);
    return () => {
      listeners.delete(unsubscribe);
      unsubscribe();
    };
  };
  return () => Math.max(countAtFailure, listeners.size);
}

function exitWarning(failure = "it does not say why"): RaftError {
  const message =
    "this process exits with status 1, so that it can be restarted: its store has failed for good " +
    `(${failure}). To keep the process running, close the store when it fails, or set ` +
    "QUORATE_EXITS_AT_FAILURE=0";
  return inSection("a-member-has-stopped", new RaftError("stopped", message));
}
