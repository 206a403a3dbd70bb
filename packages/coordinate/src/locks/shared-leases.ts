import { hasCode } from "@quorate/core";
import { type Clock, type Routine, routinely, type Timer } from "@quorate/runtime";
import type { Revision } from "@quorate/store";
import { Connection } from "../front/connection.ts";
import { holdLease, type Lease } from "../front/lease.ts";
import type { PlatformSignal } from "../front/platform.ts";
import { checkSignal, onAbort, partingMs } from "./waits.ts";
import type { Warnings } from "./warnings.ts";

/** How long a lease that nobody uses is kept for the next one, in milliseconds. */
const idleMs = 5000;
/** How often in a time to live the lateness of a timer is measured. */
const samplesPerTtl = 8;

/** A lease for all claims of a store that have its time to live. */
export interface SharedLease {
  readonly lease: Lease;
  /** The latest revision at which its gate may have been written, as far as is known. See `Claim`. */
  gateRevision: Revision;
  /** Keeps the lease for `subject` until the returned function is called, once. */
  use(subject: string): () => void;
}

/** The shared leases of a store. */
export class SharedLeases {
  readonly #connection: Connection;
  readonly #closing: PlatformSignal;
  readonly #warnings: Warnings;
  readonly #byTtl = new Map<number, Promise<SharedLease>>();

  constructor({ raw, platform }: Connection, closing: PlatformSignal, warnings: Warnings) {
    // One that is never closed: these leases must outlast the work that a closing store waits for.
    this.#connection = new Connection(raw, platform);
    this.#closing = closing;
    this.#warnings = warnings;
  }

  get(ttlMs: number): Promise<SharedLease> {
    checkSignal(this.#closing);
    let shared = this.#byTtl.get(ttlMs);
    if (shared === undefined) {
      shared = this.#grant(ttlMs);
      this.#byTtl.set(ttlMs, shared);
      shared.catch(() => this.#byTtl.delete(ttlMs));
    }
    return shared;
  }

  async revokeAll(): Promise<void> {
    await Promise.allSettled([...this.#byTtl.values()].map(async (one) => end((await one).lease)));
  }

  async #grant(ttlMs: number): Promise<SharedLease> {
    const lease = await holdLease(this.#connection, { ttlMs, signal: this.#closing });
    const { clock } = this.#connection.platform;
    const uses = new Set<{ readonly subject: string }>();
    const stalls = new StallMeter(clock, ttlMs);
    let timer: Timer | undefined;
    const review = (): void => {
      timer?.cancel();
      if (lease.signal.aborted) return;
      if (uses.size > 0) return stalls.start();
      stalls.stop();
      timer = clock.setTimer(idleMs, () => void end(lease));
      timer.keepAlive?.(false);
    };
    review();
    onAbort(lease.signal, (reason) => {
      timer?.cancel();
      this.#byTtl.delete(ttlMs);
      const blockedMs = stalls.stop();
      if (uses.size === 0 || !hasCode(reason, "unavailable")) return;
      const subjects = [...new Set([...uses].map(({ subject }) => subject))];
      this.#warnings.onLost({ ttlMs, subjects, blockedMs });
    });
    const use = (subject: string): (() => void) => {
      // It may have run out while it was idle and the process was blocked: that is no loss.
      if (lease.signal.aborted) return () => {};
      const one = { subject };
      uses.add(one);
      review();
      return () => {
        uses.delete(one);
        review();
      };
    };
    return { lease, gateRevision: 0, use };
  }
}

/** Finds out how late timers are, which tells a process that was blocked from a group that was slow. */
class StallMeter {
  readonly #clock: Clock;
  readonly #periodMs: number;
  /** How late each of the timers of the last time to live was, in milliseconds. */
  readonly #latenesses: number[] = [];
  readonly #routine: Routine = {
    onSkipped: () => void (this.#dueMs = Math.max(this.#dueMs, this.#clock.now())),
  };
  #dueMs = 0;
  #timer: Timer | undefined;

  constructor(clock: Clock, ttlMs: number) {
    this.#clock = clock;
    this.#periodMs = ttlMs / samplesPerTtl;
  }

  start(): void {
    if (this.#timer === undefined) this.#wait();
  }

  /** Returns about how many milliseconds the longest recent stall took. */
  stop(): number {
    this.#timer?.cancel();
    this.#timer = undefined;
    return (
      Math.max(...this.#latenesses.splice(0), this.#clock.now() - this.#dueMs) + this.#periodMs / 2
    );
  }

  #wait(): void {
    this.#dueMs = this.#clock.now() + this.#periodMs;
    this.#timer = this.#clock.setTimer(this.#periodMs, () => {
      this.#latenesses.push(this.#clock.now() - this.#dueMs);
      if (this.#latenesses.length > samplesPerTtl) this.#latenesses.shift();
      this.#wait();
    });
    routinely(this.#timer, this.#routine);
    // A claim that is lost may never be released.
    this.#timer.keepAlive?.(false);
  }
}

/** If this fails, the lease runs out. */
function end(lease: Lease): Promise<void> {
  return lease.revoke({ timeoutMs: partingMs }).catch(() => {});
}
