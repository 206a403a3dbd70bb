import { whenAborted } from "@quorate/runtime";
import type { Connection } from "../front/connection.ts";
import { holdLease, type Lease } from "../front/lease.ts";
import type { Aborter, PlatformSignal } from "../front/platform.ts";
import { repeat } from "./repeat.ts";

/** How long it is tried to end in order, in milliseconds. */
export const partingMs = 1000;

/** Hears what becomes of a standing lease. */
export interface LeaseListener {
  onGranted(): void;
  /** It tries again. */
  onFailure(error: unknown): void;
}

/** A lease that is replaced whenever it is lost. */
export class StandingLease {
  readonly #ending: Aborter;
  /** How many runs each lease has, if any. */
  readonly #runCounts = new Map<Lease, number>();
  #lease: Lease | undefined;

  constructor(connection: Connection, ttlMs: number, listener: LeaseListener) {
    this.#ending = connection.platform.newAbortController();
    void this.#keep(connection, ttlMs, listener);
  }

  /** Aborts at `end`. */
  get signal(): PlatformSignal {
    return this.#ending.signal;
  }

  /** Undefined while there is none. */
  get held(): Lease | undefined {
    return this.#lease?.signal.aborted === false ? this.#lease : undefined;
  }

  /** Keeps `lease` from being revoked when it is replaced, until the returned function is called, once. */
  use(lease: Lease): () => void {
    const counts = this.#runCounts;
    counts.set(lease, (counts.get(lease) ?? 0) + 1);
    return () => {
      const count = (counts.get(lease) ?? 1) - 1;
      if (count > 0) counts.set(lease, count);
      else counts.delete(lease);
      this.#dropIfUnused(lease);
    };
  }

  /** Never rejects: if this fails, the lease runs out. */
  async end(): Promise<void> {
    this.#ending.abort(undefined);
    await revoke(this.#lease);
  }

  /** A lease that is lost here may last in the group, with heartbeats and claims that others wait for. */
  #dropIfUnused(lease: Lease | undefined): void {
    if (lease === undefined || lease === this.#lease || this.#runCounts.has(lease)) return;
    void revoke(lease);
  }

  async #keep(connection: Connection, ttlMs: number, listener: LeaseListener): Promise<void> {
    const { clock } = connection.platform;
    const { signal } = this.#ending;
    const grant = (): Promise<Lease> => holdLease(connection, { ttlMs, signal });
    for (;;) {
      const lease = await repeat(clock, signal, grant, (error) => listener.onFailure(error));
      if (lease === undefined || signal.aborted) return revoke(lease);
      const former = this.#lease;
      this.#lease = lease;
      this.#dropIfUnused(former);
      listener.onGranted();
      const lost = lease.signal;
      if (!lost.aborted) await new Promise<void>((resolve) => void whenAborted(lost, resolve));
    }
  }
}

/** Gives up `lease`. Never rejects. */
export async function revoke(lease: Lease | undefined): Promise<void> {
  await lease?.revoke({ timeoutMs: partingMs }).catch(() => {});
}
