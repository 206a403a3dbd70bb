import { recognizeCopies } from "@quorate/core";
import type { Violation } from "../checking/checker.ts";
import { type Bound, describeBound } from "./bound.ts";

/** A schedule that violates an invariant, and no longer does if any single step is left out. */
export class Counterexample extends Error {
  static {
    recognizeCopies(this, "Counterexample");
  }

  override readonly name = "Counterexample";
  /** What the last step violates. */
  readonly violation: Violation;
  /** The steps from the start, one per line; a crash takes two lines. */
  readonly steps: readonly string[];

  constructor(violation: Violation, steps: readonly string[], bound: Bound) {
    const schedule = steps.map((step) => `  ${step}`).join("\n");
    super(`${violation.message}\nwithin ${describeBound(bound)}, by\n${schedule}`, {
      cause: violation,
    });
    this.violation = violation;
    this.steps = steps;
  }
}
