/** A program of programs/, and the line that it prints if all is well. */
export interface Trial {
  readonly file: string;
  readonly line: string;
}

/** The one that also runs in a browser. */
export const anywhere: Trial = { file: "anywhere.mjs", line: "committed 42, and simulated" };

/** What must work wherever the package is installed. Each gets the words that start the command. */
export const trials: readonly Trial[] = [
  anywhere,
  { file: "counter.mjs", line: "counted 3 3 3" },
  { file: "store.mjs", line: "grüße süß, aborted true" },
  { file: "required.mjs", line: "refused: not_leader" },
  { file: "command.mjs", line: "read hello, metrics 200, exit 0" },
];
