import { RaftError, shown } from "@quorate/core";
import { whenAborted } from "@quorate/runtime";
import type { Aborter, Lease, StorePlatform } from "@quorate/store";
import type { Claim } from "./records.ts";
import type { JobSettings } from "./settings.ts";

const recordedLengthMax = 1024;

/** One call of a job's work, in this process. */
export class Run {
  /** What to record, once the work has returned or its time is up. */
  ended: Claim | undefined;
  readonly aborter: Aborter;
  readonly #platform: StorePlatform;
  readonly #lease: Lease;

  constructor(platform: StorePlatform, lease: Lease) {
    this.#platform = platform;
    this.#lease = lease;
    // A look at the signal of a lease makes it check its time.
    this.aborter = platform.newAbortController(() => void lease.signal);
  }

  /** Never rejects. */
  async perform({ work, timeoutMs, report }: JobSettings, claim: Claim): Promise<void> {
    const { clock } = this.#platform;
    const { slot, attempt } = claim;
    const held = this.#lease.signal;
    const endings = [whenAborted(held, () => this.aborter.abort(held.reason))];
    if (held.aborted) this.aborter.abort(held.reason);
    const startMs = clock.now();
    let how: Pick<Claim, "outcome" | "result" | "error">;
    try {
      const result = await new Promise((resolve, reject) => {
        if (timeoutMs !== undefined) {
          const timer = clock.setTimer(timeoutMs, () => {
            const message = `the run took longer than its timeoutMs of ${timeoutMs}`;
            const error = new RaftError("deadline_exceeded", message);
            reject(error);
            this.aborter.abort(error);
          });
          endings.push(() => timer.cancel());
          endings.push(
            whenAborted(this.aborter.signal, () => {
              const { reason } = this.aborter.signal;
              if (reason instanceof RaftError && reason.code === "closed") timer.cancel();
            }),
          );
        }
        Promise.resolve(work({ slot, attempt, signal: this.aborter.signal })).then(resolve, reject);
      });
      how = { outcome: "succeeded", result: recordable(result) };
    } catch (error) {
      how = { outcome: "failed", error: messageOf(error).slice(0, recordedLengthMax) };
      report(error, slot);
    }
    for (const end of endings) end();
    this.ended = { ...claim, ...how, durationMs: Math.round(clock.now() - startMs) };
  }
}

function recordable(result: unknown): unknown {
  try {
    const json = JSON.stringify(result);
    return json?.length <= recordedLengthMax ? JSON.parse(json) : undefined;
  } catch {
    return undefined;
  }
}

function messageOf(error: unknown): string {
  try {
    return String(error);
  } catch {
    return shown(error);
  }
}
