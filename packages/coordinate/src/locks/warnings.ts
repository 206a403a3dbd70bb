import { isDiskFull, messageOf, RaftError } from "@quorate/core";
import { routinely, type Timer } from "@quorate/runtime";
import type { Revision } from "@quorate/store";
import type { PlatformSignal, StorePlatform } from "../front/platform.ts";

/** Losses of a lease that are further apart than this are no trouble, in milliseconds. */
const lossesApartMs = 3_600_000;
/** How many troubles are remembered as told. */
const toldCountMax = 1000;
/** How often a call without a deadline is checked, in milliseconds, and how often in a row it may fail. */
const checkMs = 5000;
const missCountMax = 3;

/** How far a call has come: its latest claim, and why the one before failed. */
export interface Progress {
  claim: { readonly revision: Revision; readonly signal: PlatformSignal } | undefined;
  failure: unknown;
}

/** A lease that was not renewed in time. */
export interface LeaseLoss {
  readonly ttlMs: number;
  /** What depended on it, such as `the lock "x"`. */
  readonly subjects: readonly string[];
  /** The longest time for which this process did not run since shortly before, in milliseconds. */
  readonly blockedMs: number;
}

/** Tells the user, once, what keeps the locks, leaders and presences of a store from making progress. */
export class Warnings {
  readonly #platform: StorePlatform;
  readonly #told = new Set<string>();
  /** When a lease was last lost, by its time to live. */
  readonly #lostMs = new Map<number, number>();

  constructor(platform: StorePlatform) {
    this.#platform = platform;
  }

  /** One loss is ordinary, and the second is told. */
  onLost({ ttlMs, subjects, blockedMs }: LeaseLoss): void {
    const nowMs = this.#platform.clock.now();
    const isAgain = nowMs - (this.#lostMs.get(ttlMs) ?? -Infinity) < lossesApartMs;
    if (this.#lostMs.size >= toldCountMax) this.#lostMs.clear();
    this.#lostMs.set(ttlMs, nowMs);
    if (!isAgain) return void this.#told.delete(`lease ${ttlMs}`);
    const more = subjects.length > 3 ? ` and ${subjects.length - 3} more` : "";
    const why =
      blockedMs > ttlMs / 3
        ? `its event loop was blocked, or it was paused, for about ${Math.round(blockedMs)} ms. ` +
          `Move that work to a worker thread, or raise ttlMs from ${ttlMs} to ${enough(3 * blockedMs)}`
        : "the group does not confirm its renewals in time. Check that a majority runs and can be " +
          `reached; if it is only slow, raise ttlMs from ${ttlMs} to ${enough(3 * ttlMs)}`;
    const message = `this process keeps losing ${subjects.slice(0, 3).join(", ")}${more}: ${why}`;
    this.#tell(`lease ${ttlMs}`, message);
  }

  /** Until it is cancelled, tells if a call has no key in the store. All such calls are one trouble. */
  unlessPlaced(subject: string, progress: Progress): Timer {
    const { clock } = this.#platform;
    let missCount = 0;
    const isPlaced = ({ claim }: Progress): boolean =>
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
          `this process has tried for ${missCountMax * checkMs} ms to ask for ${subject}: ${why}. ` +
          `It keeps trying${remedy}`;
        this.#tell("unplaced", message, failure);
      }
    };
    let timer = clock.setTimer(checkMs, check);
    return { cancel: () => timer.cancel() };
  }

  /** A key has got into the store. */
  onPlaced(): void {
    this.#told.delete("unplaced");
  }

  onSignalIgnored(subject: string, ms: number): void {
    const message =
      `the function for ${subject} still runs ${ms} ms after its signal has aborted, so it holds up a ` +
      "successor, or runs beside one: pass the signal on, and return when it aborts";
    this.#tell(`ignored ${subject}`, message);
  }

  /** A presence was lost, and the store refuses to take it back. */
  onGivenUp(subject: string, cause: unknown): void {
    const message = `this process has lost ${subject}: ${reasonOf(cause)}. Correct that, and join again`;
    this.#tell(`given up ${subject}`, message, cause);
  }

  onCrashLoop(subject: string): void {
    const message =
      `processes with a higher priority keep asking for ${subject} and ending, so each must now stay ` +
      "longer before it takes over: find out why they end, or lower their priority";
    this.#tell(`crashes ${subject}`, message);
  }

  #tell(trouble: string, message: string, cause?: unknown): void {
    if (this.#told.has(trouble)) return;
    if (this.#told.size >= toldCountMax) this.#told.clear();
    this.#told.add(trouble);
    this.#platform.warn?.(
      new RaftError("unavailable", message, cause === undefined ? {} : { cause }),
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
