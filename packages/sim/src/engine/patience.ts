// A run ends at the first bound on time that it misses. A *patient* run takes the same course up to there, and
// then goes on, so that it shows whether the group was only slow. No check of safety uses this file.
import { asError, assert } from "@quorate/core";

/** In a patient run, a group has stopped if something takes this many times as long as its bound. */
const patienceFactor = 10;

/** What a patient run has gone past. */
interface Misses {
  count: number;
  first?: Error;
  putOff?: Error;
}

/** Defined during a patient run. Nothing else in a program runs until a simulation is over. */
let misses: Misses | undefined;

/**
 * Reports that something has taken `took` so far, which is more than its `bound`. Without those, it was too slow
 * but is over. Throws `failure`, unless the run is patient and `took` is within the limit of its patience.
 */
export function missBound(failure: () => Error, took = 0, bound = 0): void {
  if (misses === undefined || took > patienceFactor * bound) throw failure();
  misses.count += 1;
  misses.first ??= failure();
}

/** Throws `failure`, which is more than slowness. A patient run first goes on to its final checks. */
export function putOff(failure: Error): void {
  missBound(() => failure);
  if (misses !== undefined) misses.putOff ??= failure;
}

/** How often the present run has gone past a missed bound. */
export function missCount(): number {
  return misses?.count ?? 0;
}

/** Calls `wait`, which gives up at a bound on time, until it succeeds. Throws as `missBound` does. */
export async function waitWithin(
  wait: () => Promise<boolean>,
  failure: () => Error,
): Promise<void> {
  for (let count = 1; !(await wait()); count++) missBound(failure, count + 1, 1);
}

/** How a patient run has ended. */
export interface PatientEnd {
  /** The first failure that it has gone past, at which an ordinary run ends. */
  readonly missed: Error | undefined;
  readonly failure: Error | undefined;
}

/** Makes the simulation that `run` starts patient. No other may run meanwhile. */
export async function runPatiently(run: () => Promise<unknown>): Promise<PatientEnd> {
  assert(misses === undefined, "patient runs do not overlap");
  const own: Misses = (misses = { count: 0 });
  const failure = await Promise.try(run).then(() => own.putOff, asError);
  misses = undefined;
  return { missed: own.first, failure };
}
