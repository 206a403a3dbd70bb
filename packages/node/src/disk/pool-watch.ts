import { randomFill } from "node:crypto";
import type { Clock, Timer } from "@quorate/runtime";
import { UnfakedClock } from "../system/unfaked-clock.ts";
import { environmentVariable } from "../system/variables.ts";

/** The least time between two samples, in milliseconds. */
const pauseMs = 250;
/** A wait is counted in steps of this many milliseconds, so that a blocked event loop adds only one. */
const stepMs = 50;
/** The shortest wait that is reported, in milliseconds. */
const waitMsMin = 200;
/** For how long a wait is reported after it has ended, unless there is a later sample, in milliseconds. */
const memoryMs = 5000;

/** What a `PoolWatch` needs from its process. */
export interface PoolPorts {
  readonly clock: Pick<Clock, "now" | "setTimer">;
  /** Gives the pool a job that takes no time and needs no disk. */
  probe(done: () => void): void;
  threadCount(): number;
}

/** A probe, and the write behind it. */
interface Sample {
  /** How many of our own calls were ahead of the probe. */
  readonly aheadCount: number;
  waitedMs: number;
  timer: Timer | undefined;
  /** When the probe got a thread. */
  ranAt: number | undefined;
}

/**
 * Tells a full thread pool from a slow disk. The pool takes its jobs in order. So a probe just ahead of a
 * write ends when that write gets a thread, and the rest of the write's time is the disk's.
 *
 * A slow disk can fill the pool too, if a process has many logs. So a wait counts only if our own calls
 * cannot explain it: they are too few to take all threads, or the disk was too fast in two samples in a row.
 */
export class PoolWatch {
  /** How many of our own calls are in the pool. Their caller keeps the count. */
  callCount = 0;
  #ports: PoolPorts | undefined;
  #sample: Sample | undefined;
  #endedAt = -Infinity;
  /** The wait of the last sample, and in how many samples in a row other work has caused the wait. */
  #lastMs = 0;
  #foreignCount = 0;

  constructor(ports?: PoolPorts) {
    this.#ports = ports;
  }

  /** How long a write waits for threads that other work has taken, in milliseconds, if that is long. */
  waitMs(): number | undefined {
    const [sample, ports] = [this.#sample, this.#ports];
    if (ports === undefined) return undefined;
    const isWaiting = sample !== undefined && sample.ranAt === undefined;
    const isRecent = isWaiting || ports.clock.now() - this.#endedAt < memoryMs;
    const waitedMs = isWaiting ? sample.waitedMs : 0;
    if (isRecent && this.#foreignCount >= 2) return Math.max(this.#lastMs, waitedMs);
    const isForeign = isWaiting && waitedMs >= waitMsMin && sample.aheadCount < ports.threadCount();
    return isForeign ? waitedMs : undefined;
  }

  /** Counts `call` among our own until it has ended, and returns its result. */
  counted<T>(call: Promise<T>): Promise<T> {
    this.callCount += 1;
    return call.finally(() => (this.callCount -= 1));
  }

  /** Call this just before a synced write. If it returns a function, call that when the write has ended. */
  beforeWrite(): (() => void) | undefined {
    const ports = (this.#ports ??= portsOfProcess());
    const { clock } = ports;
    if (this.#sample !== undefined || clock.now() - this.#endedAt < pauseMs) return undefined;
    const aheadCount = this.callCount;
    const sample: Sample = { aheadCount, waitedMs: 0, timer: undefined, ranAt: undefined };
    const count = (): void => {
      sample.timer = clock.setTimer(stepMs, () => {
        sample.waitedMs += stepMs;
        count();
      });
      sample.timer.keepAlive?.(false);
    };
    this.#sample = sample;
    count();
    ports.probe(() => {
      sample.timer?.cancel();
      sample.ranAt = clock.now();
    });
    return () => this.#end(sample, ports);
  }

  #end({ aheadCount, waitedMs, timer, ranAt }: Sample, ports: PoolPorts): void {
    timer?.cancel();
    const [now, threadCount] = [ports.clock.now(), ports.threadCount()];
    const ownMs = (aheadCount * (now - (ranAt ?? now))) / threadCount;
    this.#sample = undefined;
    this.#endedAt = now;
    this.#lastMs = waitedMs;
    if (waitedMs < waitMsMin) this.#foreignCount = 0;
    else if (aheadCount < threadCount) this.#foreignCount = 2;
    else this.#foreignCount = 4 * ownMs < waitedMs ? this.#foreignCount + 1 : 0;
  }
}

function portsOfProcess(): PoolPorts {
  return {
    clock: new UnfakedClock(),
    probe: (done) => randomFill(new Uint8Array(1), done),
    threadCount: () => Number.parseInt(environmentVariable("UV_THREADPOOL_SIZE") ?? "", 10) || 4,
  };
}
