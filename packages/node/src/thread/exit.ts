// No promise or timer runs once a process exits. But other threads do, while the `exit` event blocks.
//
// Two listeners block the application's thread until the member has done its part, has been silent for 10 s,
// or has used up `stageMsMax`. In the first, the application sends its last calls, and gives back the slots
// of jobs that it has claimed but not begun. The member then leaves its group, or hands over its leadership.
// In the last, the application revokes the leases of its locks, leaderships, presences and jobs. It does so
// only if no other listener follows, since that listener could still rely on a lock.
import { performance } from "node:perf_hooks";
import { exitPollMs, type ExitStage, type MemberConnection, stageMsMax } from "@quorate/coordinate";
import { processWide } from "@quorate/core";
import { departureMsMax } from "@quorate/forming";
import { isDeno } from "../system/host.ts";
import { signalExitCount } from "../system/signal-exit.ts";
import { endIfHungUp } from "./signals.ts";

/** The connection to a member on another thread. Copies of other versions call these methods too. */
type Exiting = Pick<MemberConnection<never>, "beginExit" | "hasExited"> & {
  readonly leaveWaitMs?: number | undefined;
  /** Called when all members have done both stages. */
  readonly atEnd?: () => void;
};

/** All copies of the library share two listeners, of which one stays the last of all. */
const shared = processWide("exiting", () => ({
  members: new Set<Exiting>(),
  onExit,
  atLast,
  onNewListener,
  hasExitBegun: false,
  unwatchDeno: (): void => {},
}));

/**
 * Makes the process wait for `member` when it exits: by `process.exit`, an uncaught exception, an unhandled
 * rejection, or for want of work. The returned object undoes that, or does the last stage at once.
 */
export function leaveAtExit(
  connection: Exiting,
  leaveWaitMs?: number,
): { unlisten(): void; giveUp(): void } {
  const member: Exiting = {
    beginExit: (stage) => connection.beginExit(stage),
    hasExited: () => connection.hasExited(),
    leaveWaitMs,
  };
  return { unlisten: listen(member), giveUp: () => runStage("leases", [member]) };
}

/** Makes `atEnd` the last step of an exit, until the returned function is called. */
export function atEndOfExit(atEnd: () => void): () => void {
  return listen({ beginExit() {}, hasExited: () => true, atEnd });
}

function listen(member: Exiting): () => void {
  if (shared.members.size === 0) {
    process.prependListener("exit", shared.onExit);
    process.on("exit", shared.atLast);
    process.on("newListener", shared.onNewListener);
    shared.hasExitBegun = false;
    if (isDeno()) shared.unwatchDeno = watchDenoEnds();
  }
  shared.members.add(member);
  return () => {
    if (!shared.members.delete(member) || shared.members.size > 0) return;
    process.off("newListener", shared.onNewListener);
    process.off("exit", shared.onExit);
    process.off("exit", shared.atLast);
    shared.unwatchDeno();
  };
}

/** This listener comes first, since any other may end the process at once. */
function onExit(): void {
  if (isExiting()) beginExit();
}

/** A program may also emit the event itself, and go on. */
function isExiting(): boolean {
  return Reflect.get(process, "_exiting") !== false;
}

function beginExit(): void {
  shared.hasExitBegun = true;
  runStage("work", [...shared.members]);
}

/** A process of Deno dies of an error as soon as this returns. */
function onFatal(): void {
  onUnload();
  runStage("leases", [...shared.members]);
}

/** A process of Deno exits, but further listeners of the application may still run. */
function onUnload(): void {
  if (!shared.hasExitBegun) beginExit();
}

/** A later listener of the application could still rely on a lock. The leases then expire instead. */
function atLast(): void {
  const isLast = process.listeners("exit").at(-1) === shared.atLast && signalExitCount() === 0;
  if (!isExiting()) return;
  if (isLast) {
    runStage("leases", [...shared.members]);
    endIfHungUp();
  }
  for (const member of shared.members) member.atEnd?.();
}

function onNewListener(event: string | symbol, listener: unknown): void {
  if (event !== "exit" || listener === shared.atLast) return;
  // The new listener has not been added yet.
  void Promise.resolve().then(() => {
    if (shared.members.size > 0) process.off("exit", shared.atLast).on("exit", shared.atLast);
  });
}

function runStage(stage: ExitStage, members: readonly Exiting[]): void {
  const beganMs = performance.now();
  const sleeper = new Int32Array(new SharedArrayBuffer(4));
  for (const member of members) member.beginExit(stage);
  for (const member of members) {
    const endMs = beganMs + stageMsMax(stage, departureMsMax(member.leaveWaitMs));
    while (!member.hasExited() && performance.now() < endMs) {
      Atomics.wait(sleeper, 0, 0, exitPollMs);
    }
  }
}

/**
 * Deno emits no `exit` event for an uncaught exception, an unhandled rejection or `Deno.exit`. This watches
 * for those ends, until the returned function is called. It handles no error, so the process ends with the
 * status and the message that it would have had.
 */
function watchDenoEnds(): () => void {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- in Deno, it is one
  const target = globalThis as unknown as EventTarget;
  // A rejection gets here only after all listeners for rejections have passed it on.
  const onMonitored = (_: unknown, origin: string): void => {
    const isHandled =
      process.listenerCount("uncaughtException") > 0 ||
      process.hasUncaughtExceptionCaptureCallback();
    if (origin === "unhandledRejection" && !isHandled) onFatal();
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
function onError(event: Event): void {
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
