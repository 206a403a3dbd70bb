import { asError } from "@quorate/core";
import { Trace } from "../../../src/engine/trace.ts";
import { WholeCoverage } from "../../../src/whole/plan/coverage.ts";
import { type Life, Timeline, usPerMs } from "../../../src/whole/ports/timeline.ts";
import type { RunReport, Writer } from "../../../src/whole/scripted/report.ts";

/** A world that a script drives: it does something, and lets time pass. `Kind` is what the world counts. */
export class ScriptedWorld<Kind extends string> {
  /** Simulated time since the start, in milliseconds. */
  readonly now = (): number => this.timeline.now / usPerMs;
  readonly trace: Trace;
  readonly timeline: Timeline;
  readonly counts: Map<Kind, number> = new Map();
  /** What the computers of this world count. */
  readonly coverage: WholeCoverage = new WholeCoverage();
  /** Whether something is overdue in a patient run. The script then waits, so that its next step cannot hide a stall. */
  protected isBehind = false;
  #broken: Error | undefined;

  constructor(writer: Writer) {
    this.trace = new Trace(writer);
    this.timeline = new Timeline(this.trace);
  }

  /** The result of the run so far. */
  get result(): RunReport {
    return {
      hash: this.trace.hash,
      eventCount: this.timeline.eventCount,
      tickCount: Math.floor(this.now() / 100),
      coverage: new Map<string, number>([...this.coverage.counts, ...this.counts]),
    };
  }

  /** Lets the world go on for `ms`, or until something `isDone`. Returns whether it is. */
  async pass(ms: number, isDone = (): boolean => false): Promise<boolean> {
    const time = { isOver: false };
    this.timeline.add(Math.ceil(ms * usPerMs), "world", () => (time.isOver = true));
    while (this.isBehind || (!time.isOver && !isDone())) {
      const life = await this.timeline.advance();
      if (life !== undefined) this.worked?.(life);
      if (this.#broken !== undefined) throw this.#broken;
    }
    return isDone();
  }

  /** A process has done deferred work, which is the time to look at it. */
  worked?(life: Life): void;

  count(kind: Kind): void {
    this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1);
  }

  /** Adds a line to the trace. */
  tell(text: () => string): void {
    this.trace.line(() => `@${this.now()}ms ${text()}`);
  }

  /** Runs a checker inside a callback of the library, which would take an exception for the user's. */
  check(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.broken(error);
    }
  }

  /** Ends the run: `pass` throws the first such error. */
  broken(error: unknown): void {
    this.#broken ??= asError(error);
  }
}
