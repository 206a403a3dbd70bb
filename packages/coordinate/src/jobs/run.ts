import { hasCode, ignoreError, RaftError, shown } from "@quorate/core";
import { whenAborted } from "@quorate/runtime";
import { HeldBackError } from "../front/held-back.ts";
import type { Hooks } from "../front/hooks.ts";
import { jsonLossIn } from "../front/json-loss.ts";
import type { Lease } from "../front/lease.ts";
import type { Aborter, StorePlatform } from "../front/platform.ts";
import { type SlotClaim, recordedLengthMax } from "./records.ts";
import type { Trouble } from "./reports.ts";
import type { JobSettings } from "./settings.ts";

/**
 * One call of a job's work in this process. It is running until `ended` is set, and then waits to
 * be recorded.
 */
export class LocalRun {
  /** The outcome to record. It is set once the work has settled or timed out. */
  ended: SlotClaim | undefined;
  /**
   * Whether a write of `ended` has lost to another process's write. The outcome is then also
   * published in the heartbeat, so that the faster process can record it.
   */
  isOvertaken = false;
  readonly aborter: Aborter;
  readonly claim: SlotClaim;
  readonly #platform: StorePlatform;
  readonly #lease: Lease;

  constructor(platform: StorePlatform, lease: Lease, claim: SlotClaim) {
    this.claim = claim;
    this.#platform = platform;
    this.#lease = lease;
    // Reading `lease.signal` checks the lease's age, so a paused process notices a loss before any
    // timer runs.
    this.aborter = platform.newAbortController(() => void lease.signal);
  }

  /** Calls the work, reports what goes wrong, and sets `ended`. Never rejects. */
  async perform(
    { name, work, timeoutMs }: JobSettings,
    hooks: Hooks,
    report: (trouble: Trouble) => void,
  ): Promise<void> {
    const { claim } = this;
    const { clock } = this.#platform;
    const { slot, attempt } = claim;
    const held = this.#lease.signal;
    const endings = [whenAborted(held, () => this.aborter.abort(held.reason))];
    if (held.aborted) this.aborter.abort(held.reason);
    const startMs = clock.now();
    const run = (): Promise<unknown> =>
      new Promise((resolve, reject) => {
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
              if (hasCode(reason, "closed")) timer.cancel();
            }),
          );
        }
        Promise.resolve(work({ slot, attempt, signal: this.aborter.signal })).then(resolve, reject);
      });
    let how: Pick<SlotClaim, "outcome" | "result" | "error">;
    try {
      const result = await hooks.around({ kind: "run", job: name, slot, attempt }, run);
      how = { outcome: "succeeded", result: recordable(result, report) };
    } catch (error) {
      how = { outcome: "failed", error: messageOf(error).slice(0, recordedLengthMax) };
      report({ kind: "failed", error, slot });
    }
    for (const end of endings) end();
    this.ended = { ...claim, ...how, durationMs: Math.round(clock.now() - startMs) };
    const { aborted, reason } = this.#lease.signal;
    if (aborted && !hasCode(this.aborter.signal.reason, "closed")) {
      report({ kind: "lease", error: leaseLost(this.#lease, reason), slot });
    }
  }
}

function leaseLost({ ttlMs }: Lease, cause: unknown): RaftError {
  const remedy =
    cause instanceof HeldBackError
      ? "Its group has paused: run quorate status to see why"
      : "If the event loop was blocked, raise ttlMs. Otherwise check that a majority of the " +
        "group can be reached";
  const message =
    `the run lost its lease of ${ttlMs} ms, so other processes may treat it as crashed while it ` +
    `still runs. ${remedy}`;
  return new RaftError("lease_not_found", message, { cause });
}

/**
 * Returns `result` as it will be stored. A result that is too long, or that JSON would alter, is
 * left out. That does not fail the run, since the work has been done.
 */
function recordable(result: unknown, report: (trouble: Trouble) => void): unknown {
  try {
    const json = JSON.stringify(result);
    if (json === undefined || json.length > recordedLengthMax) return undefined;
    const loss = jsonLossIn(result);
    if (loss === undefined) return JSON.parse(json);
    // Arrow functions often return a Response or the result of `Promise.all` by accident, which
    // deserves no warning.
    if ((loss.path === "" && !loss.isStructured) || loss.what === "undefined") return undefined;
    const message =
      `its result is not recorded, since JSON cannot hold ${loss.what} at result${loss.path}: ` +
      "return plain data";
    report({ kind: "result", error: new TypeError(message) });
  } catch (failure) {
    // The result cannot be serialized at all, as with a cycle or a bigint.
    ignoreError(failure);
  }
  return undefined;
}

function messageOf(error: unknown): string {
  try {
    return String(error);
  } catch {
    return shown(error);
  }
}
