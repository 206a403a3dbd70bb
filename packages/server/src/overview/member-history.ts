import { type LoadSample, Recent, type ReportedEvent, sampleCountMax } from "@quorate/runtime";
import { eventCountMax, type MemberReport, type ReportQuestion } from "./report.ts";

/** By how much two runs of a member can seem to overlap, since their seconds are rounded; in milliseconds. */
const overlapMs = 3000;

/**
 * The load and the events of one member across all its restarts. Times are on the wall clock of the
 * reporter.
 */
export class MemberHistory {
  readonly samples: Recent<LoadSample> = new Recent(sampleCountMax);
  readonly events: Recent<ReportedEvent> = new Recent(eventCountMax);
  /** The question that asks the member for what this history does not have yet. */
  question: ReportQuestion = { run: "", fromMs: 0, eventCount: 0 };
  /** What is added to the member's times, and by how much that may be wrong. */
  #offsetMs = 0;
  #doubtMs = 0;
  /**
   * The offset that is added to the times of samples, rounded to whole seconds. It changes only if
   * it must, because a change skips or drops a sample.
   */
  #shiftMs = 0;

  /** Adds what is new in `report`, which was made between `askedAtMs` and `heardAtMs`. */
  add(report: MemberReport, askedAtMs: number, heardAtMs: number): void {
    const { run, eventCount } = report;
    const isNewRun = run !== this.question.run;
    this.#compareClocks(report.atMs, askedAtMs, heardAtMs, isNewRun);
    let fromMs = isNewRun ? 0 : this.question.fromMs;
    for (const sample of report.samples) {
      fromMs = sample.atMs + 1000;
      const atMs = Math.floor(sample.atMs / 1000) * 1000 + this.#shiftMs;
      const backMs = (this.samples.last?.atMs ?? -Infinity) - atMs;
      // Further back, the reporter's clock was set.
      if (backMs < 0 || backMs > overlapMs) this.samples.add({ ...sample, atMs });
    }
    for (const event of report.events) {
      this.events.add({ ...event, atMs: Math.round(event.atMs + this.#offsetMs) });
    }
    this.question = { run, fromMs, eventCount };
  }

  /** Keeps the estimate of the quickest answer, until a later one contradicts it. */
  #compareClocks(atMs: number, askedAtMs: number, heardAtMs: number, isNewRun: boolean): void {
    const doubtMs = (heardAtMs - askedAtMs) / 2;
    const offsetMs = askedAtMs + doubtMs - atMs;
    const isContradicted = Math.abs(offsetMs - this.#offsetMs) > doubtMs + this.#doubtMs;
    if (!isNewRun && !isContradicted && doubtMs > this.#doubtMs) return;
    this.#offsetMs = offsetMs;
    this.#doubtMs = doubtMs;
    if (isNewRun || Math.abs(offsetMs - this.#shiftMs) > 750) {
      this.#shiftMs = Math.round(offsetMs / 1000) * 1000;
    }
  }
}
