import { type ErrorCode, inSection, messageOf, punctuated, RaftError, shown } from "@quorate/core";
import { Alerts, type Backoff, backoffMs } from "@quorate/runtime";
import type { ByteString } from "@quorate/store";
import type { StorePlatform } from "../front/platform.ts";

/** How long a mirror counts as current after it was last found to be, in milliseconds. */
const currentMs = 10_000;
/**
 * How long a mirror that is too large is left alone, in milliseconds. Its reads throw meanwhile, so the
 * first pauses are short. They grow, since each try reads up to its limit.
 */
const tooLargeBackoff: Backoff = { firstMs: 1000, longestMs: 30_000 };
/** How many keys that are left out at one time get a warning each. */
const warnedKeyCountMax = 5;

/** The codes of failures that last until somebody intervenes. */
const lastingCodes: ReadonlySet<ErrorCode> = new Set([
  "permission_denied",
  "too_large",
  "unauthenticated",
]);

/** Knows whether a mirror is current, and warns when it falls behind or leaves out keys. */
export class Freshness {
  readonly #platform: StorePlatform;
  readonly #subject: string;
  /** When the last check began that succeeded. */
  #confirmedMs = -Infinity;
  /** When the mirror was last known to lack a write. */
  #doubtedMs = -Infinity;
  #restsUntilMs = -Infinity;
  /** How often in a row the keys have not fitted. */
  #tooLargeCount = 0;
  readonly #outage = new Alerts<"failed">();
  readonly #malformedKeys = new Alerts();

  constructor(platform: StorePlatform, prefix: string) {
    this.#platform = platform;
    this.#subject = `the mirror of ${shown(prefix)}`;
  }

  get isCurrent(): boolean {
    const confirmedMs = this.#confirmedMs;
    return confirmedMs > this.#doubtedMs && this.#platform.clock.now() - confirmedMs < currentMs;
  }

  /** Whether it is too early for another try. */
  get isResting(): boolean {
    return this.#platform.clock.now() < this.#restsUntilMs;
  }

  /** The mirror has all that was written before `startMs`. */
  onConfirmed(startMs: number): void {
    this.#confirmedMs = startMs;
    this.#restsUntilMs = -Infinity;
    this.#tooLargeCount = 0;
    this.#outage.clear("failed");
  }

  /** The clock of a test has skipped `ms`, in which all checks would have succeeded. */
  onSkipped(ms: number): void {
    this.#confirmedMs += ms;
  }

  /** The mirror lacks a write. Only a check that begins later can make it current again. */
  onBehind(): void {
    this.#doubtedMs = this.#platform.clock.now();
  }

  onFailure(cause: unknown): void {
    const code = cause instanceof RaftError ? cause.code : "unavailable";
    const isLasting = lastingCodes.has(code);
    if (isLasting) this.onBehind();
    if (code === "too_large") {
      const restMs = backoffMs(++this.#tooLargeCount, tooLargeBackoff);
      this.#restsUntilMs = this.#platform.clock.now() + restMs;
    }
    // One failure may only mean that this process was paused.
    const passingCountMax = this.isCurrent ? Infinity : 1;
    if (!this.#outage.note("failed", { afterCount: isLasting ? 1 : passingCountMax + 1 })) return;
    const reason = cause instanceof RaftError ? cause.reason : messageOf(cause);
    const remedy = "Check that a majority of the group runs and can be reached";
    const effect = code === "too_large" ? "its reads throw" : "keeps its old values";
    const news = `gets no updates, and ${effect} until it can catch up: ${reason}`;
    if (isLasting) this.#warn(code, news, cause);
    else this.#warn("unavailable", `${punctuated(news)} ${remedy}`, cause);
  }

  /** `errors` has all keys that are left out now. */
  onKeys(errors: ReadonlyMap<ByteString, RaftError>): void {
    const alerts = this.#malformedKeys;
    alerts.clearAll((key) => !errors.has(key));
    for (const [key, error] of errors) {
      if (alerts.size === warnedKeyCountMax) return;
      if (!alerts.note(key)) continue;
      const which = errors.size === 1 ? "a key" : `${errors.size} keys, such as this`;
      this.#warn("malformed", `leaves out ${which}: ${error.reason}`, error);
    }
  }

  onListenerFailure(cause: unknown): void {
    this.#warn("invalid_argument", `has a listener that failed: ${messageOf(cause)}`, cause);
  }

  #warn(code: ErrorCode, news: string, cause: unknown): void {
    this.#platform.warn?.(
      inSection(
        "a-watch-fails-or-a-mirror-is-out-of-date",
        new RaftError(code, `${this.#subject} ${news}`, { cause }),
      ),
    );
  }
}
