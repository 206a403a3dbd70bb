import {
  type AlertOptions,
  Alerts,
  deservesNotice,
  explain,
  type Finding,
  findingKey,
  type ReplicaStatus,
  type Severity,
} from "@quorate/runtime";
import type { Logger } from "pino";

/** How often to check for findings, in milliseconds. */
const pollMs = 1_000;

/**
 * A finding counts as present, or as absent, from the second poll in a row: one may show a passing
 * moment.
 */
const streakAlerts: AlertOptions = {
  afterCount: 2,
  clearsAfterMs: 2 * pollMs,
  warningCountMax: Infinity,
};

/** For a minute after a finding was logged, it is logged only at level debug if it comes back. */
const recentAlerts: AlertOptions = { windowMs: 60 * pollMs };

/** How serious a finding is: more is worse. */
const ranks: Record<Severity, number> = { info: 0, warning: 1, error: 2 };

/** A current or recent finding. */
interface Watched {
  finding: Finding;
  /** The most serious that it has been. */
  worst: Severity;
  /** Whether it was logged at the level of its severity, or only at level debug; undefined if not yet. */
  logged?: "aloud" | "quietly" | undefined;
}

/**
 * Logs each finding once when it appears, and once when it is gone, in the words of `status`. A finding that
 * appears and disappears between two checks is not logged, and one that returns within a minute is logged
 * only at level debug. So is mere information. One that becomes more serious is logged again.
 */
export class FindingLog {
  readonly #log: Logger;
  readonly #watched = new Map<string, Watched>();
  #polledMs = 0;
  readonly #streaks = new Alerts(streakAlerts, { now: () => this.#polledMs });
  readonly #recent = new Alerts(recentAlerts, { now: () => this.#polledMs });

  constructor(log: Logger) {
    this.#log = log;
  }

  /** Handles the current findings. Call this at regular intervals. */
  look(findings: readonly Finding[]): void {
    this.#polledMs += pollMs;
    this.#streaks.sweep();
    this.#recent.sweep();
    const present = new Map(findings.map((finding) => [findingKey(finding), finding]));
    for (const [key, finding] of present) {
      if (!this.#watched.has(key)) this.#watched.set(key, { finding, worst: finding.severity });
    }
    for (const [key, watched] of this.#watched) {
      const finding = present.get(key);
      if (finding === undefined) this.#onAbsent(key, watched);
      else this.#onPresent(key, watched, finding);
    }
  }

  #onPresent(key: string, watched: Watched, finding: Finding): void {
    // A finding whose severity keeps changing is logged again only after a while.
    const before = this.#recent.has(key) ? watched.worst : watched.finding.severity;
    const isWorse = ranks[finding.severity] > ranks[before];
    if (ranks[finding.severity] > ranks[watched.worst]) watched.worst = finding.severity;
    watched.finding = finding;
    if (!this.#streaks.note(`present ${key}`)) return;
    if (isWorse) this.#recent.clear(key);
    else if (watched.logged !== undefined) return;
    const { severity, code, message, remedy, peers, index } = finding;
    const isNews = this.#recent.note(key);
    const level = severity === "error" ? "error" : "warn";
    watched.logged = isNews && deservesNotice(finding) ? "aloud" : "quietly";
    const detail = { code, peers, index, remedy };
    this.#log[watched.logged === "aloud" ? level : "debug"](detail, message);
  }

  #onAbsent(key: string, watched: Watched): void {
    const { logged, finding } = watched;
    if (logged !== undefined && this.#streaks.note(`absent ${key}`)) {
      const { code, peers, message } = finding;
      this.#log[logged === "aloud" ? "info" : "debug"]({ code, peers }, `resolved: ${message}`);
      watched.logged = undefined;
    }
    // Findings that were never logged are forgotten at once, the others when they would be logged again.
    if (watched.logged === undefined && !this.#recent.has(key)) this.#watched.delete(key);
  }
}

/**
 * Logs what `statusOf` shows to be wrong, until the returned function is called. The end of the replica is
 * logged elsewhere.
 */
export function logFindings(statusOf: () => ReplicaStatus, log: Logger): () => void {
  const findingLog = new FindingLog(log);
  const timer = setInterval(() => {
    const status = statusOf();
    if (status.state === "running" || status.state === "full") findingLog.look(explain(status));
  }, pollMs);
  timer.unref();
  return () => clearInterval(timer);
}
