// Node.js ends neither a thread nor a process while one of its calls of the file system is under way. So a
// backup directory on a mount that hangs would keep a crashed application from being restarted. An exiting
// process therefore kills itself if a call hangs. With `QUORATE_THREAD=0`, that works only at
// `process.exit()` or an uncaught exception, and only if the call counts as hanging by then.
import { writeSync } from "node:fs";
import { inspect } from "node:util";
import { isMainThread } from "node:worker_threads";
import { pointerTo } from "@quorate/core";
import { Scope } from "@quorate/runtime";
import { UnfakedClock } from "../system/unfaked-clock.ts";
import { atEndOfExit } from "./exit.ts";

/** A call hangs once it has lasted 5 s. */
const tickMs = 500;
const tickCountMax = 10;
/** The places of two counts: how often a call has begun or ended, and how many ticks this one has lasted. */
const changes = 0;
const ticks = 1;

/** The counts that this thread shares with its parent. */
let sharedCounts: Int32Array | undefined;

/** Lets the parent's `MountWatch` see the calls of this thread, which has at most one backup directory. */
export function shareMountCalls(counts: Int32Array): void {
  sharedCounts = counts;
}

/** Counts the calls of a backup directory, of which one is under way at a time. */
export class MountCalls {
  readonly #counts = sharedCounts ?? new Int32Array(2);
  readonly #clock = new UnfakedClock();

  /** Settles as `call` does. */
  async track<Result>(call: Promise<Result>): Promise<Result> {
    const [counts, done] = [this.#counts, call.then(() => true)];
    const [scope, beganAt] = [new Scope(this.#clock), this.#clock.now()];
    let unguard: (() => void) | undefined;
    Atomics.add(counts, changes, 1);
    try {
      while ((await scope.within(tickMs, done, { keepAlive: false })) === undefined) {
        // The first tick proves nothing, since this thread may have been too busy to take the result.
        const isLong = this.#clock.now() - beganAt >= tickCountMax * tickMs;
        if (Atomics.add(counts, ticks, 1) > 0 && isLong) unguard ??= killAtExitIf(() => true);
      }
      return await call;
    } finally {
      Atomics.store(counts, ticks, 0);
      Atomics.add(counts, changes, 1);
      Atomics.notify(counts, changes);
      unguard?.();
    }
  }
}

/** Watches the calls that another thread makes to a backup directory. */
export class MountWatch {
  readonly counts: Int32Array = new Int32Array(new SharedArrayBuffer(8));

  /** Kills the process if a call hangs at its exit, until the returned function is called. */
  guardExit(): () => void {
    return killAtExitIf(() => {
      const { counts } = this;
      const seen = Atomics.load(counts, changes);
      const lasts = (): boolean => seen % 2 !== 0 && Atomics.load(counts, changes) === seen;
      for (let count = Atomics.load(counts, ticks); lasts() && count < tickCountMax; count++) {
        Atomics.wait(counts, changes, seen, tickMs);
      }
      return lasts();
    });
  }

  /** Resolves when a thread that was terminated has `ended`, or its last call has turned out to hang. */
  async untilEnded(ended: Promise<object>): Promise<void> {
    const [{ counts }, scope] = [this, new Scope(new UnfakedClock())];
    while ((await scope.within(tickMs, ended)) === undefined) {
      const isCalling = Atomics.load(counts, changes) % 2 !== 0;
      if (isCalling && Atomics.add(counts, ticks, 1) >= tickCountMax) return;
    }
  }
}

function killAtExitIf(hangs: () => boolean): () => void {
  if (!isMainThread) return () => {};
  // Node.js would print an uncaught exception only after the exit.
  let uncaught: unknown[] = [];
  const onUncaught = (error: unknown): void => {
    if (process.listenerCount("uncaughtException") === 0) uncaught = [error];
  };
  process.on("uncaughtExceptionMonitor", onUncaught);
  const unlisten = atEndOfExit(() => {
    if (!hangs()) return;
    const notice =
      "quorate: the backup directory does not answer, which keeps Node.js from exiting, so this process " +
      `kills itself. See ${pointerTo("backups-fail")}\n`;
    try {
      writeSync(2, [...uncaught.map((error) => inspect(error)), notice].join("\n"));
    } finally {
      // The first process of a container survives its own SIGKILL.
      if (process.pid === 1) process.abort();
      process.kill(process.pid, "SIGKILL");
    }
  });
  return () => {
    process.off("uncaughtExceptionMonitor", onUncaught);
    unlisten();
  };
}
