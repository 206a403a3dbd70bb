import type { Fields, Scalar } from "./fields.ts";

/** The fields of an event that describe its operation. */
export type Written = Readonly<Record<string, Scalar | readonly Scalar[]>>;

/** How the operations of a model are written, as specified in HISTORY.md. */
export interface Vocabulary<Input, Output> {
  /** The names of the model's operations. */
  readonly names: readonly string[];
  /** Reads the input from an `invoke` event. Throws a `HistoryError`. */
  readInput(name: string, fields: Fields): Input;
  /** Reads the output from an `ok` event. Throws a `HistoryError`. */
  readOutput(input: Input, fields: Fields): Output;
  /** The name of an operation with this input. */
  nameOf(input: Input): string;
  writeInput(input: Input): Written;
  writeOutput(input: Input, output: Output): Written;
}
