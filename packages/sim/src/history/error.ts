import { RaftError, recognizeCopies } from "@quorate/core";

/** What is wrong with a history in text form. The codes are stable: programs may rely on them. */
export type HistoryProblem =
  /** The syntax of the format is violated. */
  | "syntax"
  /** A field is missing or has the wrong type or range. */
  | "field"
  /** This program does not support the format or its version. */
  | "version"
  /** The operation does not belong to the model, or to any model. */
  | "operation"
  /** A client makes a call before its previous one has ended. */
  | "client-busy"
  /** An end without a call in progress, or with a different one. */
  | "no-call"
  /** There are no operations. */
  | "empty"
  /** The text, a line or the number of events exceeds a limit. */
  | "limit";

/** An unusable history in text form. Its code is `too_large` if it exceeds a limit, otherwise `malformed`. */
export class HistoryError extends RaftError {
  static {
    recognizeCopies(this, "HistoryError");
  }

  readonly problem: HistoryProblem;
  /** The line, counted from 1, or 0 if the error concerns the whole history. */
  readonly line: number;

  constructor(problem: HistoryProblem, line: number, what: string) {
    const where = line === 0 ? "" : `line ${line}: `;
    super(problem === "limit" ? "too_large" : "malformed", where + what);
    this.problem = problem;
    this.line = line;
  }
}
