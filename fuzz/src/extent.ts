/** How much to test: a number of inputs over all targets, or a duration. */
export type Extent = ({ readonly inputCount: number } | { readonly seconds: number }) & {
  /** Called all through a run, with the number of inputs that were tried since the last call. */
  readonly onInputs?: (count: number) => void;
};

/** Returns a function that reports a target's progress, and says whether it has used up its `part`. */
export function over(extent: Extent, part: number): (inputCount: number) => boolean {
  const startMs = performance.now();
  let reportedCount = 0;
  return (inputCount) => {
    const newCount = Math.max(0, inputCount - reportedCount);
    reportedCount += newCount;
    extent.onInputs?.(newCount);
    return "inputCount" in extent
      ? inputCount >= extent.inputCount * part
      : performance.now() - startMs >= 1000 * extent.seconds * part;
  };
}
