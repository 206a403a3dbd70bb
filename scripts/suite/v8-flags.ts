/** These trade memory for time in the garbage collector, so that tools and tests need less processor time. */
export const v8Flags: readonly string[] = [
  "--min-semi-space-size=32",
  "--max-semi-space-size=64",
  "--single-threaded-gc",
];
