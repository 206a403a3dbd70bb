import {
  explain,
  type Finding,
  findingKey,
  type ReplicaStatus,
  type Severity,
} from "@quorate/runtime";
import type { Logger } from "pino";

/** How often to check for findings, in milliseconds. */
const lookMs = 1_000;

/** For this many checks after a finding was logged, it is logged only at level debug if it comes back. */
const quietLookCount = 60;

/** How serious a finding is: more is worse. */
const ranks: Record<Severity, number> = { info: 0, warning: 1, error: 2 };

/** A current or recent finding. */
interface Watched {
  finding: Finding;
  /** The most serious that it has been. */
  worst: Severity;
  /**
   * In how many consecutive checks it was present, or absent: a single check may show only a passing moment.
   */
  presentCount: number;
  absentCount: number;
  /** Whether it was logged at the level of its severity, or only at level debug; undefined if not yet. */
  told: "aloud" | "quietly" | undefined;
  /** The number of checks since it was last logged. */
  toldAgoCount: number;
}

/**
 * Logs each finding once when it appears, and once when it is gone, in the words of `status`. A finding that
 * appears and disappears between two checks is not logged, and one that returns within a minute is logged
 * only at level debug. So is mere information. One that becomes more serious is logged again.
 */
export class FindingLog {
  readonly #log: Logger;
  readonly #watched = new Map<string, Watched>();

  constructor(log: Logger) {
    this.#log = log;
  }

  /** Handles the current findings. Call this at regular intervals. */
  look(findings: readonly Finding[]): void {
    const present = new Map(findings.map((finding) => [findingKey(finding), finding]));
    for (const [key, finding] of present) {
      if (!this.#watched.has(key)) this.#watched.set(key, newWatched(finding));
    }
    for (const [key, watched] of this.#watched) {
      watched.toldAgoCount++;
      const finding = present.get(key);
      if (finding === undefined) this.#onAbsent(key, watched);
      else this.#onPresent(watched, finding);
    }
  }

  #onPresent(watched: Watched, finding: Finding): void {
    // One that keeps changing is told again only after a while.
    const before = watched.toldAgoCount < quietLookCount ? watched.worst : watched.finding.severity;
    const isWorse = ranks[finding.severity] > ranks[before];
    if (ranks[finding.severity] > ranks[watched.worst]) watched.worst = finding.severity;
    watched.finding = finding;
    watched.presentCount++;
    watched.absentCount = 0;
    if ((watched.told !== undefined && !isWorse) || watched.presentCount < 2) return;
    const { severity, code, message, remedy, peers, index } = finding;
    const isNews = isWorse || watched.toldAgoCount >= quietLookCount;
    const level = severity === "warning" ? "warn" : severity;
    watched.told = isNews && level !== "info" ? "aloud" : "quietly";
    const detail = { code, peers, index, remedy };
    this.#log[watched.told === "aloud" ? level : "debug"](detail, message);
    if (isNews) watched.toldAgoCount = 0;
  }

  #onAbsent(key: string, watched: Watched): void {
    const { told, finding, toldAgoCount } = watched;
    watched.presentCount = 0;
    watched.absentCount++;
    if (told !== undefined && watched.absentCount >= 2) {
      const { code, peers, message } = finding;
      this.#log[told === "aloud" ? "info" : "debug"]({ code, peers }, `resolved: ${message}`);
      watched.told = undefined;
    }
    // Findings that were never logged are forgotten at once, the others when they would be logged again.
    if (watched.told === undefined && toldAgoCount >= quietLookCount) this.#watched.delete(key);
  }
}

function newWatched(finding: Finding): Watched {
  const toldAgoCount = quietLookCount;
  return {
    finding,
    worst: finding.severity,
    presentCount: 0,
    absentCount: 0,
    told: undefined,
    toldAgoCount,
  };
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
  }, lookMs);
  timer.unref();
  return () => clearInterval(timer);
}
