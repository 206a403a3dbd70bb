import { inSection, isDiskFull, messageOf, punctuated, RaftError } from "@quorate/core";
import {
  type AbortSignalLike,
  type AlertOptions,
  type AlertRule,
  Alerts,
  routinely,
  type Timer,
} from "@quorate/runtime";
import type { Revision } from "@quorate/store";
import type { StorePlatform } from "../front/platform.ts";

/** Keys contain names that users choose, so their number is limited. */
const bounded: AlertOptions = { keyCountMax: 1000, whenFull: "forget-all" };
/** To lose a lease once is ordinary. A second loss within an hour deserves a warning. */
const lossRule: AlertRule = { afterCount: 2, clearsAfterMs: 3_600_000 };
/** How often a call without a deadline is checked, in milliseconds, and how often in a row it may fail. */
const checkMs = 5000;
const missCountMax = 3;

/** Returns what is claimed, as messages name it: `the lock "x"`. Most claims appear in no message. */
export type Subject = () => string;

/** How far a call has come: its latest claim, and why the one before failed. */
export interface ClaimProgress {
  claim: { readonly revision: Revision; readonly signal: AbortSignalLike } | undefined;
  failure: unknown;
}

/** A lease that was not renewed in time. */
export interface LeaseLoss {
  readonly ttlMs: number;
  /** The claims that depended on the lease, such as `the lock "x"`. */
  readonly subjects: readonly string[];
  /** The longest stall of this process shortly before the loss, in milliseconds. */
  readonly blockedMs: number;
}

/** Warns of what keeps the locks, leaders and presences of a store from making progress. */
export class Warnings {
  readonly #platform: StorePlatform;
  readonly #alerts: Alerts;

  constructor(platform: StorePlatform) {
    this.#platform = platform;
    this.#alerts = new Alerts(bounded, platform.clock);
  }

  /** Call this when a lease has expired. Leases with the same time to live share one alert. */
  onLost({ ttlMs, subjects, blockedMs }: LeaseLoss): void {
    if (!this.#alerts.note(`lease ${ttlMs}`, lossRule)) return;
    const more = subjects.length > 3 ? ` and ${subjects.length - 3} more` : "";
    const why =
      blockedMs > ttlMs / 3
        ? `its event loop was blocked, or it was paused, for about ${Math.round(blockedMs)} ms. ` +
          `Move that work to a worker thread, or raise ttlMs from ${ttlMs} to ${enough(3 * blockedMs)}`
        : "the group does not confirm its renewals in time. Check that a majority runs and can be " +
          `reached; if it is only slow, raise ttlMs from ${ttlMs} to ${enough(3 * ttlMs)}`;
    const message = `this process keeps losing ${subjects.slice(0, 3).join(", ")}${more}: ${why}`;
    this.#warn(message);
  }

  /**
   * Warns if a call stays without a key in the store, until the timer is cancelled. All calls share one
   * alert.
   */
  unlessPlaced(subject: Subject, progress: ClaimProgress): Timer {
    const { clock } = this.#platform;
    let missCount = 0;
    const isPlaced = ({ claim }: ClaimProgress): boolean =>
      claim !== undefined && claim.revision > 0 && !claim.signal.aborted;
    const until = (): number =>
      isPlaced(progress) || missCount >= missCountMax ? Infinity : clock.now();
    const check = (): void => {
      const { failure } = progress;
      timer = routinely(clock.setTimer(checkMs, check), { until });
      if (isPlaced(progress)) {
        missCount = 0;
        this.onPlaced();
      } else if (++missCount === missCountMax) {
        const why = failure === undefined ? "the group does not answer" : reasonOf(failure);
        const remedy = isDiskFull(failure)
          ? ""
          : "; check that a majority of the group runs and can be reached";
        const message =
          `this process has tried for ${missCountMax * checkMs} ms to ask the group for ` +
          `${subject()}: ${punctuated(why)} It keeps trying${remedy}`;
        this.#warnOnce("unplaced", message, failure);
      }
    };
    let timer = clock.setTimer(checkMs, check);
    return { cancel: () => timer.cancel() };
  }

  /** Call this when a claim's key has been written, which ends the alert of `unlessPlaced`. */
  onPlaced(): void {
    this.#alerts.clear("unplaced");
  }

  onSignalIgnored(subject: string, ms: number): void {
    const message =
      `the function for ${subject} still runs ${ms} ms after its signal has aborted, so it delays ` +
      "the next holder, or runs at the same time as that holder. Pass the signal to what the " +
      "function awaits, and return when it aborts";
    this.#warnOnce(`ignored ${subject}`, message);
  }

  /** Warns that a presence was lost, and that the store refuses to put its key again. */
  onGivenUp(subject: string, cause: unknown): void {
    const message =
      `this process has lost ${subject}: ${punctuated(reasonOf(cause))} ` +
      "Correct that, and join again";
    this.#warnOnce(`given up ${subject}`, message, cause);
  }

  onCrashLoop(subject: string): void {
    const message =
      `processes with a higher priority keep asking for ${subject} and ending, so each must now stay ` +
      "longer before it takes over: find out why they end, or lower their priority";
    this.#warnOnce(`crashes ${subject}`, message);
  }

  #warnOnce(key: string, message: string, cause?: unknown): void {
    if (this.#alerts.note(key)) this.#warn(message, cause);
  }

  #warn(message: string, cause?: unknown): void {
    this.#platform.warn?.(
      inSection(
        "a-lock-is-stuck-or-was-lost",
        new RaftError("unavailable", message, cause === undefined ? {} : { cause }),
      ),
    );
  }
}

function reasonOf(error: unknown): string {
  return error instanceof RaftError ? error.reason : messageOf(error);
}

/** Rounds up to whole seconds. */
function enough(ms: number): number {
  return Math.ceil(ms / 1000) * 1000;
}
