import cluster from "node:cluster";
import { constants } from "node:os";
import { isatty } from "node:tty";
import { isMainThread } from "node:worker_threads";
import { processWide } from "@quorate/core";
import { Scope } from "@quorate/runtime";
import { NodeClock } from "../system/clock.ts";
import { isBun, isDeno } from "../system/host.ts";
import { signalExitCount } from "../system/signal-exit.ts";

/** What the signal handlers need from an instance. None of its methods rejects. */
export interface Leaver {
  /** Says that the platform is ending the process, and may start a replacement only afterwards. */
  evict?(): void;
  /** Hands over the instance's vote. */
  leave(): Promise<void>;
  /** Hands over the vote and stops the instance's work, for a process that ends right afterwards. */
  finish(): Promise<void>;
  close(): Promise<void>;
  /** Whether the instance has joined. Only then does the application have a replica that it can close. */
  hasJoined(): boolean;
  /** Gives up the application's locks and leaderships, for a process that ends as soon as this returns. */
  giveUp?(): void;
}

const signals = ["SIGTERM", "SIGINT"] as const;
/** How long a signalled process waits for an instance to join, or after a second signal, to leave. */
const graceMs = 1000;
/** The exit status of a process on Windows that has no handler for Ctrl-C. */
const statusControlCExit = 0xc000013a;

/**
 * All copies of the library share one set of listeners. Otherwise each would mistake the listeners of the
 * others for handlers of the application.
 */
const shared = processWide("leaving", () => ({
  leavers: new Set<Leaver>(),
  signalCount: 0,
  onSignal: (signal: NodeJS.Signals): void => void onSignal(signal),
  onDisconnect,
}));

/** This is apart from `shared`, which may come from a copy that does not listen for SIGHUP. */
const hangup = processWide("hangup", () => ({
  isEnding: false,
  /** The standard streams that were terminals, until a SIGHUP is handled. */
  terminals: new Array<number>(),
  listener: (): void => void onHangup(),
}));

/**
 * Lets `leaver` leave at SIGTERM and SIGINT, at a SIGHUP that would end the process, and when a worker of
 * `node:cluster` is disconnected, until the returned function is called. If the application has no handler,
 * the process then ends as it would have.
 */
export function leaveAtSignals(leaver: Leaver): () => void {
  if (!isMainThread) return () => {};
  if (shared.leavers.size === 0) {
    shared.signalCount = 0;
    // This listener must run first to count the application's handlers: one added with `once` is gone
    // later.
    for (const signal of signals) process.prependListener(signal, shared.onSignal);
    cluster.worker?.prependListener("disconnect", shared.onDisconnect);
  }
  if (isHangupFatal() && !process.listeners("SIGHUP").includes(hangup.listener)) {
    hangup.terminals = [0, 1, 2].filter((descriptor) => isatty(descriptor));
    process.prependListener("SIGHUP", hangup.listener);
  }
  shared.leavers.add(leaver);
  return () => {
    if (!shared.leavers.delete(leaver) || shared.leavers.size > 0) return;
    unlisten();
    process.off("SIGHUP", hangup.listener);
  };
}

/** Whether a signal is a platform's doing. A person at a terminal starts no replacement, and is waiting. */
export function isEviction(): boolean {
  return ![0, 1, 2].some((descriptor) => isatty(descriptor));
}

async function onSignal(signal: NodeJS.Signals): Promise<void> {
  shared.signalCount += 1;
  if (isEviction()) for (const leaver of shared.leavers) leaver.evict?.();
  if (hasHandler(signal)) {
    if (shared.signalCount === 1 && process.title.startsWith("next-server")) finishBeforeExit();
    return drain();
  }
  const leaving = finishAll();
  // Without the listeners, a further signal ends the process at once. They stay for this iteration of the
  // event loop, in which passive listeners check whether they are alone.
  setImmediate(unlisten);
  // A second signal still gets a grace period: a handler may have removed itself and sent it right away.
  await (shared.signalCount > 1 ? new Scope(new NodeClock()).within(graceMs, leaving) : leaving);
  raise(signal);
}

/** Whether SIGHUP is known to end this process unless it has a handler, and can be sent again. */
function isHangupFatal(): boolean {
  if (process.pid === 1 || process.platform === "win32") return false;
  // Node.js undoes `nohup` when it starts, but other runtimes may not. `nohup` redirects a terminal's output.
  return !(isBun() || isDeno()) || isatty(1);
}

/**
 * Lets SIGHUP end an exiting process whose terminal has just been closed. The end of its input, or a write
 * that has failed, can make a process exit before any listener has seen the signal.
 */
export function endIfHungUp(): void {
  const isClosed = hangup.terminals.some((descriptor) => !isatty(descriptor));
  if (isClosed && !hasHandler("SIGHUP")) raise("SIGHUP");
}

async function onHangup(): Promise<void> {
  hangup.terminals = [];
  // A handler may only reload settings. And a terminal that closes sends the signal twice: once through its
  // shell, and once through the kernel.
  if (hasHandler("SIGHUP") || hangup.isEnding) return;
  hangup.isEnding = true;
  // The application runs on for a moment, and does not expect its output to fail.
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => {});
  // It may also exit, since its input has ended. Node.js would then abort as it resets the closed terminal.
  const end = (): void => raise("SIGHUP");
  process.on("exit", end);
  await finishAll();
  end();
}

/** Whether the application handles `signal`. Our own listener must be in place. */
function hasHandler(signal: NodeJS.Signals): boolean {
  return process.listenerCount(signal) - signalExitCount() > 1;
}

/** Lets `signal` do what it would have done without our listeners. */
function raise(signal: NodeJS.Signals): void {
  unlisten();
  process.off("SIGHUP", hangup.listener);
  const isFatal = process.pid !== 1 && process.listenerCount(signal) === 0;
  if (isFatal) for (const leaver of shared.leavers) leaver.giveUp?.();
  if (process.platform === "win32") interruptOnWindows(signal);
  process.kill(process.pid, signal);
  if (isFatal && isDeno()) awaitDeath();
  // The first process of a container survives a signal for which it has no handler.
  if (process.pid === 1) setTimeout(() => process.exit(128 + constants.signals[signal]), 100);
}

/** Does what Ctrl-C does on Windows, where `process.kill` calls no listener, and gives the exit status 1. */
function interruptOnWindows(signal: NodeJS.Signals): void {
  process.emit(signal, signal);
  // A signal runs none of these, and they could rely on a lock that is gone.
  process.removeAllListeners("exit");
  process.exit(statusControlCExit);
}

/** In Deno, another thread carries out a signal. This one must run nothing meanwhile: its locks are gone. */
function awaitDeath(): void {
  if (typeof SharedArrayBuffer !== "function") return;
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, graceMs);
}

function finishAll(): Promise<unknown> {
  return Promise.all(Array.from(shared.leavers, (leaver) => leaver.finish()));
}

/**
 * Makes the next `process.exit` wait until the instances have left. The signal handler of Next.js ends with
 * that call, and lets an application close nothing before it. To the group, that would look like a crash.
 */
function finishBeforeExit(): void {
  const exit = process.exit.bind(process);
  Reflect.set(process, "exit", (code?: number): void => {
    process.exit = exit;
    if (shared.leavers.size === 0) exit(code);
    void finishAll().then(() => exit(code));
  });
}

/**
 * Handles the disconnection of a cluster worker. Its servers have closed, so only instances keep it alive.
 */
function onDisconnect(): void {
  const ownCount = cluster.worker?.listenerCount("disconnect") ?? 0;
  if (ownCount + process.listenerCount("disconnect") > 1) return drain();
  // A worker that did not expect this exits right after the event, and only an open instance can then free
  // its locks. PM2 ends a worker in that way after an uncaught exception.
  for (const leaver of shared.leavers) void Promise.resolve().then(() => leaver.close());
}

/**
 * Lets the instances leave while the application shuts down by itself. An instance that has not joined is
 * closed here, since the application has no way to close it.
 */
function drain(): void {
  for (const leaver of shared.leavers) {
    void leaver.leave();
    setTimeout(() => void (leaver.hasJoined() || leaver.close()), graceMs).unref();
  }
}

function unlisten(): void {
  for (const signal of signals) process.off(signal, shared.onSignal);
  cluster.worker?.off("disconnect", shared.onDisconnect);
}
