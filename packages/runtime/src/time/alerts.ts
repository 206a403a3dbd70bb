import type { Clock } from "../api/ports.ts";
import { LazyMap } from "./lazy-collections.ts";

/** When a condition deserves a warning, and when it is over. By default, it warns at once and never again. */
export interface AlertRule {
  /** How often the condition must be noted before the alert fires. @default 1 */
  readonly afterCount?: number;
  /** How long the condition must last before the alert fires, in milliseconds. @default 0 */
  readonly afterMs?: number;
  /** The most that the time between two notes counts towards `afterMs`: the process may have been paused. */
  readonly gapMsMax?: number;
  /** How many notes lead to a warning once the alert fires. @default 1 */
  readonly warningCountMax?: number;
  /** The alert clears once the condition has not been noted for this many milliseconds. */
  readonly clearsAfterMs?: number;
  /** Takes the place of `clearsAfterMs` while the alert is pending. */
  readonly pendingClearsAfterMs?: number;
  /** The alert clears this many milliseconds after its first note, even if the condition lasts. */
  readonly windowMs?: number;
}

/** The rule for all keys of an `Alerts`, and how it keeps them. */
export interface AlertOptions extends AlertRule {
  /**
   * Whether the conditions are found by polling. Time without a poll then says nothing about them, so time
   * clears an alert only in `sweep`, which the caller calls after each poll.
   */
  readonly isPolled?: boolean;
  /** How many alerts are remembered. Set this if keys come from users or from the network. */
  readonly keyCountMax?: number;
  /**
   * What happens to a key beyond `keyCountMax`. The oldest alert is the one that began first, and the idlest
   * the one that has gone longest without a note.
   * @default "forget-oldest"
   */
  readonly whenFull?: "forget-oldest" | "forget-idlest" | "forget-all" | "ignore-new";
}

/** What is known about one condition. */
export interface Alert {
  /** When the condition was first noted. */
  readonly beganAt: number;
  /** When the condition was last noted. */
  notedAt: number;
  /** How long the condition has lasted, with each gap between two notes limited to `gapMsMax`. */
  lastedMs: number;
  noteCount: number;
  /** Zero as long as the alert is pending. */
  warningCount: number;
}

/**
 * Decides when to warn, so that a condition that lasts or recurs does not flood the user. The caller notes a
 * condition under a key whenever it shows, and warns if `note` returns true. No timer is set. Each key is in
 * one of three states:
 *
 * - **clear:** nothing is remembered. A note makes the alert pending.
 * - **pending:** the condition may still be harmless. The note that satisfies both `afterCount` and
 *   `afterMs`, which may be the first, makes the alert fire.
 * - **firing:** the user has been warned. Beyond `warningCountMax`, further notes only keep the alert alive.
 *
 * A pending or firing alert becomes clear when its rule says so, or when the caller clears it.
 */
export class Alerts<Key = string> {
  readonly #options: AlertOptions;
  readonly #clock: Pick<Clock, "now">;
  readonly #alerts = new LazyMap<Key, Alert>();

  /** Only rules that mention time need a `clock`. */
  constructor(options: AlertOptions = {}, clock: Pick<Clock, "now"> = { now: () => 0 }) {
    this.#options = options;
    this.#clock = clock;
  }

  get size(): number {
    return this.#alerts.size;
  }

  /** Whether the alert for `key` is pending or firing. */
  has(key: Key): boolean {
    return this.#active(key, this.#options, this.#clock.now()) !== undefined;
  }

  /** The latest alert for `key`. One that time has cleared is still returned until the next note or sweep. */
  latest(key: Key): Readonly<Alert> | undefined {
    return this.#alerts.get(key);
  }

  /**
   * Notes that the condition `key` holds, and returns whether to warn. `overrides` apply to this note
   * only.
   */
  note(key: Key, overrides?: AlertRule): boolean {
    const rule = overrides === undefined ? this.#options : { ...this.#options, ...overrides };
    const { afterCount = 1, afterMs = 0, gapMsMax = Infinity, warningCountMax = 1 } = rule;
    const now = this.#clock.now();
    const alert = this.#active(key, rule, now) ?? this.#begin(key, now);
    if (alert === undefined) return false;
    // A map keeps the order of insertion, so this moves the key to the end that is forgotten last.
    if (this.#options.whenFull === "forget-idlest") this.#alerts.delete(key);
    this.#alerts.set(key, alert);
    alert.noteCount += 1;
    alert.lastedMs += Math.min(now - alert.notedAt, gapMsMax);
    alert.notedAt = now;
    const isDue = alert.noteCount >= afterCount && alert.lastedMs >= afterMs;
    if (!isDue || alert.warningCount >= warningCountMax) return false;
    alert.warningCount += 1;
    return true;
  }

  /** Declares the condition `key` to be over. */
  clear(key: Key): void {
    this.#alerts.delete(key);
  }

  /** Clears all alerts, or those for which `matches` is true. */
  clearAll(matches: (key: Key, alert: Readonly<Alert>) => boolean = () => true): void {
    for (const [key, alert] of this.#alerts) if (matches(key, alert)) this.clear(key);
  }

  /** Clears the alerts that have not fired, so that their conditions are counted from the start again. */
  clearPending(): void {
    this.clearAll((_key, alert) => alert.warningCount === 0);
  }

  /** Forgets the alerts whose time is over. */
  sweep(): void {
    if (this.size === 0) return;
    const now = this.#clock.now();
    this.clearAll((_key, alert) => isOver(alert, this.#options, now));
  }

  #active(key: Key, rule: AlertRule, now: number): Alert | undefined {
    const alert = this.#alerts.get(key);
    if (alert === undefined || this.#options.isPolled === true) return alert;
    return isOver(alert, rule, now) ? undefined : alert;
  }

  /** Returns a new alert, for which another may be forgotten, or undefined if `key` is to be ignored. */
  #begin(key: Key, now: number): Alert | undefined {
    const { keyCountMax = Infinity, whenFull } = this.#options;
    this.clear(key);
    if (this.size >= keyCountMax) {
      if (whenFull === "ignore-new") return undefined;
      const [first = key] = this.#alerts.keys();
      if (whenFull === "forget-all") this.clearAll();
      else this.clear(first);
    }
    return { beganAt: now, notedAt: now, lastedMs: 0, noteCount: 0, warningCount: 0 };
  }
}

/** Warns whenever the key differs from the previous one, as when an attempt fails for a new reason. */
export const whenChanged: AlertOptions = { keyCountMax: 1 };

function isOver(alert: Alert, rule: AlertRule, now: number): boolean {
  const {
    clearsAfterMs = Infinity,
    pendingClearsAfterMs = clearsAfterMs,
    windowMs = Infinity,
  } = rule;
  const quietMsMax = alert.warningCount === 0 ? pendingClearsAfterMs : clearsAfterMs;
  return now - alert.notedAt >= quietMsMax || now - alert.beganAt >= windowMs;
}
