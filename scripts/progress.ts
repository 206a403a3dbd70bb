/** Where progress is shown. `process.stderr` is one. */
export interface ProgressOutput {
  readonly isTTY?: boolean;
  readonly columns?: number;
  write(text: string): unknown;
}

const terminalIntervalMs = 1000;
const logIntervalMs = 30_000;
const eraseLine = "\r\u001B[K";

/**
 * Shows how far a long tool has come: `mutants: 12 of 522, 0:48 elapsed, about 34:00 left`. The first line
 * appears at once. A terminal has one line, which is redrawn every second, and a log gets a new line twice a
 * minute.
 */
export class Progress {
  readonly #label: string;
  readonly #total: number;
  readonly #output: ProgressOutput;
  readonly #isTerminal: boolean;
  readonly #timer: NodeJS.Timeout;
  readonly #startedAt = performance.now();
  #shownAt = -Infinity;
  #done = 0;

  /** Starts to report on `total` steps. The estimate assumes that they take equally long on average. */
  constructor(label: string, total: number, output: ProgressOutput = process.stderr) {
    this.#label = label;
    this.#total = total;
    this.#output = output;
    this.#isTerminal = output.isTTY === true;
    this.#timer = setInterval(() => this.#showIfDue(), terminalIntervalMs / 4).unref();
    this.#show();
  }

  /** Counts `count` more steps as done. This also updates the line if the caller never lets timers run. */
  advance(count = 1): void {
    this.advanceTo(this.#done + count);
  }

  /** Sets how many steps are done. A fraction stands for a step under way, and improves the estimate. */
  advanceTo(done: number): void {
    this.#done = Math.min(done, this.#total);
    this.#showIfDue();
  }

  /** Prints `line`, by default to the standard output. On a terminal, it appears above the progress. */
  print(line: string, log: (line: string) => void = console.log): void {
    if (this.#isTerminal) this.#output.write(eraseLine);
    log(line);
    if (this.#isTerminal) this.#show();
  }

  /** Stops reporting, and leaves a last line with the time that the steps took. */
  end(): void {
    clearInterval(this.#timer);
    this.#output.write(`${this.#isTerminal ? eraseLine : ""}${this.#summary()}\n`);
  }

  #showIfDue(): void {
    const intervalMs = this.#isTerminal ? terminalIntervalMs : logIntervalMs;
    if (performance.now() - this.#shownAt >= intervalMs) this.#show();
  }

  #show(): void {
    this.#shownAt = performance.now();
    const line = this.#summary() + this.#estimate();
    // A line that wraps cannot be erased. A terminal that does not know its width reports 0.
    const { columns = 0 } = this.#output;
    const fitted = columns > 0 ? line.slice(0, columns - 1) : line;
    this.#output.write(this.#isTerminal ? eraseLine + fitted : `${line}\n`);
  }

  #summary(): string {
    const elapsed = formatDuration(performance.now() - this.#startedAt);
    // A sum of fractions can fall just short of a whole number.
    const done = Math.floor(this.#done + 1e-6);
    return `${this.#label}: ${done} of ${this.#total}, ${elapsed} elapsed`;
  }

  #estimate(): string {
    if (this.#done === 0 || this.#done >= this.#total || this.#total === Infinity) return "";
    const stepMs = (performance.now() - this.#startedAt) / this.#done;
    return `, about ${formatDuration(stepMs * (this.#total - this.#done))} left`;
  }
}

/** Formats a duration as a stopwatch does: `0:07`, `12:30`, `1:02:03`. */
function formatDuration(ms: number): string {
  const seconds = Math.round(ms / 1000);
  const parts = [seconds / 3600, (seconds / 60) % 60, seconds % 60];
  const padded = parts.map((part) => String(Math.floor(part)).padStart(2, "0"));
  return padded.join(":").replace(/^(00:)?0?/, "");
}
