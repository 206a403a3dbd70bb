import { hasCode } from "@quorate/core";
import {
  type AbortSignalLike,
  type Clock,
  type Routine,
  routinely,
  type Timer,
} from "@quorate/runtime";
import type { ByteString, Revision } from "@quorate/store";
import { HeldBackError } from "../front/held-back.ts";
import { SharedLease } from "../front/lease-pool.ts";
import type { Lease } from "../front/lease.ts";
import { onAbort } from "./waits.ts";
import type { Subject, Warnings } from "./warnings.ts";

/** How long an unused lease is kept for the next claim, in milliseconds. */
const idleMs = 5000;
/** How many times the delay of the event loop is sampled during one time to live. */
const samplesPerTtl = 8;

interface Claimant {
  readonly subject: Subject;
  readonly keys: readonly ByteString[];
  readonly outlastsExit: boolean;
  /** Called when the lease is lost, or the store begins to close. */
  abort(reason: unknown): void;
}

/**
 * The lease of all claims of a store that have the same time to live. If it cannot be renewed in
 * time, it reports which claims were lost, and whether the process was blocked.
 */
export class ClaimLease {
  readonly lease: Lease;
  /** The key of this lease's gate, which `KeyClaim` explains. */
  readonly gate: ByteString;
  /** The latest revision at which the gate may have been written, as far as this process knows. */
  gateRevision: Revision = 0;
  readonly #shared: SharedLease<Claimant>;
  readonly #stalls: StallMeter;

  constructor(clock: Clock, lease: Lease, warnings: Warnings, closing: AbortSignalLike) {
    this.lease = lease;
    this.gate = `_quorate/gates/${lease.id}`;
    this.#shared = new SharedLease(clock, lease, idleMs);
    const { ttlMs } = lease;
    this.#stalls = new StallMeter(clock, ttlMs);
    const abortAll = (reason: unknown): void => {
      for (const user of this.#shared.users.all()) user.abort(reason);
    };
    const unlisten = onAbort(closing, abortAll);
    onAbort(lease.signal, (reason) => {
      unlisten();
      const blockedMs = this.#stalls.stop();
      const users = this.#shared.users.all();
      abortAll(reason);
      const isOverdue = hasCode(reason, "unavailable") && !(reason instanceof HeldBackError);
      if (users.length === 0 || !isOverdue) return;
      const subjects = [...new Set(users.map(({ subject }) => subject()))];
      warnings.onLost({ ttlMs, subjects, blockedMs });
    });
  }

  /** If some claim is to outlast an exit, returns the keys of all others, such as those that only wait. */
  keysToDeleteAtExit(): ByteString[] | undefined {
    const users = this.#shared.users.all();
    const others = users.filter(({ outlastsExit }) => !outlastsExit);
    return others.length === users.length ? undefined : others.flatMap(({ keys }) => keys);
  }

  /** Keeps the lease for `user`, until the returned function is called. */
  use(user: Claimant): () => void {
    // The lease may have expired while it was unused and the process was blocked. Reading its signal
    // finds that out before there is a user, so that no loss is reported.
    const lost = this.lease.signal;
    if (lost.aborted) {
      user.abort(lost.reason);
      return () => {};
    }
    const release = this.#shared.use(user);
    this.#stalls.start();
    return () => {
      release();
      if (this.#shared.users.size === 0 && !this.lease.signal.aborted) this.#stalls.stop();
    };
  }
}

/**
 * Measures how late timers fire, so that a warning can distinguish a blocked process from a slow
 * group.
 */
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

  /** Stops measuring, and returns an estimate of the longest recent stall, in milliseconds. */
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
    // The user may never release a lost claim, so this timer must not keep the process alive.
    this.#timer.keepAlive?.(false);
  }
}
