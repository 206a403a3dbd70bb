/** Trades memory for time in the garbage collector. */
const collector = ["--min-semi-space-size=32", "--max-semi-space-size=64", "--single-threaded-gc"];

/**
 * The optimizing compiler of Node.js 20 takes a third of the processor time of tests, mostly for code that
 * does not run long enough to earn it back. Later versions have a cheaper one before it, and other flags.
 */
const compiler = process.versions.v8.startsWith("11.")
  ? ["--interrupt-budget=250000", "--max-inlined-bytecode-size-cumulative=150"]
  : [];

/** With these flags, tools and tests need less processor time. */
export const v8Flags: readonly string[] = [...collector, ...compiler];
