import type { Timer } from "@quorate/runtime";
import {
  Connection,
  holdLease,
  type Lease,
  type PlatformSignal,
  type Revision,
} from "@quorate/store";
import { checkSignal, onAbort, partingMs } from "./waits.ts";

/** How long a lease that nobody uses is kept for the next one, in milliseconds. */
const idleMs = 5000;

/** A lease for all claims of a store that have its time to live. */
export interface SharedLease {
  readonly lease: Lease;
  /** The latest revision at which its gate may have been written, as far as is known. See `Claim`. */
  gateRevision: Revision;
  /** Keeps the lease until the returned function is called, once. */
  use(): () => void;
}

/** The shared leases of a store. */
export class SharedLeases {
  readonly #connection: Connection;
  readonly #closing: PlatformSignal;
  readonly #byTtl = new Map<number, Promise<SharedLease>>();

  constructor({ raw, platform }: Connection, closing: PlatformSignal) {
    // One that is never closed: these leases must outlast the work that a closing store waits for.
    this.#connection = new Connection(raw, platform);
    this.#closing = closing;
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
    let useCount = 0;
    let timer: Timer | undefined;
    const count = (change: number): void => {
      useCount += change;
      timer?.cancel();
      if (useCount > 0 || lease.signal.aborted) return;
      timer = this.#connection.platform.clock.setTimer(idleMs, () => void end(lease));
    };
    count(0);
    onAbort(lease.signal, () => {
      timer?.cancel();
      this.#byTtl.delete(ttlMs);
    });
    const use = (): (() => void) => {
      count(1);
      return () => count(-1);
    };
    return { lease, gateRevision: 0, use };
  }
}

/** If this fails, the lease runs out. */
function end(lease: Lease): Promise<void> {
  return lease.revoke({ timeoutMs: partingMs }).catch(() => {});
}
