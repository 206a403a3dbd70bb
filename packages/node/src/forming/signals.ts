import cluster from "node:cluster";
import { constants } from "node:os";
import { isMainThread } from "node:worker_threads";
import { processWide } from "@quorate/core";
import { Scope } from "@quorate/runtime";
import { NodeClock } from "../system/clock.ts";

/** An instance, as far as the end of its process concerns it. Nothing here rejects. */
export interface Leaver {
  /** Gives up its seat. */
  leave(): Promise<void>;
  /** The same, for a process that ends right afterwards. */
  finish(): Promise<void>;
  close(): Promise<void>;
  /** Whether the application has it, and so can close it. */
  hasJoined(): boolean;
}

const signals = ["SIGTERM", "SIGINT"] as const;
/** How long a process that was told to end waits for a join, or after a second signal for anything. */
const graceMs = 1000;

/** All copies of the library share the listeners, or each would take the others' for the application's. */
const shared = processWide("leaving", () => ({
  leavers: new Set<Leaver>(),
  signalCount: 0,
  onSignal: (signal: NodeJS.Signals): void => void onSignal(signal),
  onDisconnect,
}));

/**
 * Lets `leaver` leave at SIGTERM and SIGINT, and when a worker of `node:cluster` is disconnected, until the
 * returned function is called. If the application has no handler, the process then ends as it would have.
 */
export function leaveAtSignals(leaver: Leaver): () => void {
  if (!isMainThread) return () => {};
  if (shared.leavers.size === 0) {
    shared.signalCount = 0;
    // First in line, since a handler that was added with `once` is gone by the time that it runs.
    for (const signal of signals) process.prependListener(signal, shared.onSignal);
    cluster.worker?.prependListener("disconnect", shared.onDisconnect);
  }
  shared.leavers.add(leaver);
  return () => {
    if (shared.leavers.delete(leaver) && shared.leavers.size === 0) unlisten();
  };
}

async function onSignal(signal: NodeJS.Signals): Promise<void> {
  shared.signalCount += 1;
  if (process.listenerCount(signal) - passiveListenerCount() > 1) {
    if (shared.signalCount === 1 && process.title.startsWith("next-server")) finishBeforeExit();
    return drain();
  }
  const leaving = finishAll();
  // A further signal ends the process at once. Not in this turn, in which passive listeners count the others.
  setImmediate(unlisten);
  // A handler that has removed itself may have sent this one, at once.
  await (shared.signalCount > 1 ? new Scope(new NodeClock()).within(graceMs, leaving) : leaving);
  unlisten();
  process.kill(process.pid, signal);
  // The first process of a container survives a signal for which it has no handler.
  if (process.pid === 1) setTimeout(() => process.exit(128 + constants.signals[signal]), 100);
}

function finishAll(): Promise<unknown> {
  return Promise.all(Array.from(shared.leavers, (leaver) => leaver.finish()));
}

/**
 * The handler of Next.js ends with `process.exit`, and lets an application close nothing before. So that one
 * call waits for the seats: to the group, the process would otherwise have been killed.
 */
function finishBeforeExit(): void {
  const exit = process.exit.bind(process);
  Reflect.set(process, "exit", (code?: number): void => {
    process.exit = exit;
    if (shared.leavers.size === 0) exit(code);
    void finishAll().then(() => exit(code));
  });
}

/** By now the worker's servers have closed, and it would end if it were not for its instances. */
function onDisconnect(): void {
  const ownCount = cluster.worker?.listenerCount("disconnect") ?? 0;
  if (ownCount + process.listenerCount("disconnect") > 1) drain();
  else for (const leaver of shared.leavers) void leaver.close();
}

/** The application ends by itself, but cannot close an instance that is still looking for its group. */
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

/** The listeners of the package signal-exit 3 and 4, which end the process only if they are alone. */
function passiveListenerCount(): number {
  const emitters: unknown[] = [
    Reflect.get(process, "__signal_exit_emitter__"),
    Reflect.get(globalThis, Symbol.for("signal-exit emitter")),
  ];
  return emitters.reduce<number>((sum, emitter) => {
    const count: unknown =
      typeof emitter === "object" && emitter !== null && Reflect.get(emitter, "count");
    return sum + (typeof count === "number" ? count : 0);
  }, 0);
}
