import { type ErrorCode, messageOf, RaftError, shown } from "@quorate/core";
import type { ByteString } from "@quorate/store";
import type { StorePlatform } from "../front/platform.ts";

/** How long a mirror counts as current after it was last found to be, in milliseconds. */
const currentMs = 10_000;
/** How long one that has grown too large is left alone, in milliseconds: each try reads up to its limit. */
const tooLargeMs = 30_000;
/** How many keys that are left out at one time get a warning each. */
const toldCountMax = 5;

/** What lasts until somebody does something about it. */
const lastingCodes: ReadonlySet<ErrorCode> = new Set([
  "permission_denied",
  "too_large",
  "unauthenticated",
]);

/** Knows whether a mirror is current, and tells the user of each trouble once. */
export class Standing {
  readonly #platform: StorePlatform;
  readonly #subject: string;
  /** When the last check began that succeeded. */
  #confirmedMs = -Infinity;
  /** When it was last known to lack something. */
  #doubtedMs = -Infinity;
  #restsUntilMs = -Infinity;
  #failureCount = 0;
  #isTold = false;
  readonly #toldKeys = new Set<ByteString>();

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
    this.#failureCount = 0;
    this.#isTold = false;
  }

  /** The clock of a test has skipped `ms`, in which all checks would have succeeded. */
  onSkipped(ms: number): void {
    this.#confirmedMs += ms;
  }

  /** It lacks something. Only a check that begins later can make up for that. */
  onBehind(): void {
    this.#doubtedMs = this.#platform.clock.now();
  }

  onFailure(cause: unknown): void {
    const code = cause instanceof RaftError ? cause.code : "unavailable";
    const isLasting = lastingCodes.has(code);
    if (isLasting) this.onBehind();
    if (code === "too_large") this.#restsUntilMs = this.#platform.clock.now() + tooLargeMs;
    // One failure may only mean that this process was paused.
    const isLong = ++this.#failureCount > 1 && !this.isCurrent;
    if (this.#isTold || !(isLasting || isLong)) return;
    this.#isTold = true;
    const reason = cause instanceof RaftError ? cause.reason : messageOf(cause);
    const remedy = isLasting ? "" : ". Check that a majority of the group runs and can be reached";
    const news = `is out of touch, and keeps the values that it has until it can catch up: ${reason}`;
    this.#tell(isLasting ? code : "unavailable", news + remedy, cause);
  }

  /** `errors` has all keys that are left out now. */
  onKeys(errors: ReadonlyMap<ByteString, RaftError>): void {
    const told = this.#toldKeys;
    for (const key of told) if (!errors.has(key)) told.delete(key);
    for (const [key, error] of errors) {
      if (told.size === toldCountMax) return;
      if (told.has(key)) continue;
      told.add(key);
      const which = errors.size === 1 ? "a key" : `${errors.size} keys, such as this`;
      this.#tell("malformed", `leaves out ${which}: ${error.reason}`, error);
    }
  }

  onListenerFailure(cause: unknown): void {
    this.#tell("invalid_argument", `has a listener that failed: ${messageOf(cause)}`, cause);
  }

  #tell(code: ErrorCode, news: string, cause: unknown): void {
    this.#platform.warn?.(new RaftError(code, `${this.#subject} ${news}`, { cause }));
  }
}
