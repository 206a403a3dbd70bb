import { Progress } from "@quorate/scripts/progress";

/** The measurement that is running, and its position among all. A process runs one at a time. */
let current: { readonly progress: Progress; readonly index: number } | undefined;

/** Runs `measurements` one after the other, and shows their progress. */
export async function measureInOrder<T>(measurements: readonly (() => Promise<T>)[]): Promise<T[]> {
  const progress = new Progress("measurements", measurements.length);
  const results: T[] = [];
  try {
    for (const [index, measure] of measurements.entries()) {
      current = { progress, index };
      results.push(await measure());
      reportShare(1);
    }
    return results;
  } finally {
    current = undefined;
    progress.end();
  }
}

/** Reports that `share` of the running measurement is done, from 0 to 1. A rough figure is enough. */
export function reportShare(share: number): void {
  current?.progress.advanceTo(current.index + share);
}

/** Yields `items`, and reports each as an equal part of the running measurement between two shares. */
export function* inSteps<T>(items: readonly T[], from = 0, to = 1): Generator<T> {
  for (const [index, item] of items.entries()) {
    yield item;
    reportShare(from + ((to - from) * (index + 1)) / items.length);
  }
}

/** Prints `line` to the standard error, above the progress. */
export function log(line: string): void {
  if (current === undefined) console.error(line);
  else current.progress.print(line, console.error);
}
