import { whenAborted } from "@quorate/runtime";
import { type Aborter, type Connection, holdLease, type Lease } from "@quorate/store";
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
  /** How long the last call under it took, in milliseconds. */
  callMs = 0;
  readonly #ending: Aborter;
  #lease: Lease | undefined;

  constructor(connection: Connection, ttlMs: number, listener: LeaseListener) {
    this.#ending = connection.platform.newAbortController();
    void this.#keep(connection, ttlMs, listener);
  }

  /** Undefined while there is none. */
  get held(): Lease | undefined {
    return this.#lease?.signal.aborted === false ? this.#lease : undefined;
  }

  /** Never rejects: if this fails, the lease runs out. */
  async end(): Promise<void> {
    this.#ending.abort(undefined);
    await revoke(this.#lease);
  }

  async #keep(connection: Connection, ttlMs: number, listener: LeaseListener): Promise<void> {
    const { clock } = connection.platform;
    const { signal } = this.#ending;
    const grant = async (): Promise<Lease> => {
      const startMs = clock.now();
      const lease = await holdLease(connection, { ttlMs, signal });
      this.callMs = clock.now() - startMs;
      return lease;
    };
    for (;;) {
      const lease = await repeat(clock, signal, grant, (error) => listener.onFailure(error));
      if (lease === undefined || signal.aborted) return revoke(lease);
      this.#lease = lease;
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
