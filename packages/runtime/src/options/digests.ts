import type { LogIndex } from "@quorate/core";
import { atLeastOne, refuse } from "./check.ts";
import type { StateMachine } from "../api/state-machine.ts";

/** How often the states of replicas are compared. */
export interface DigestOptions {
  /**
   * How often the states are compared, if the state machine has `digest`. They are compared after
   * every log entry whose index is divisible by this number, which must be a power of two from 1 to
   * 2^30.
   *
   * With a value up to the default, a young group also compares after entries 1, 2, 4, 8 and so on, and
   * replicas also compare by time: several times a minute while writes trickle in, and once more when the
   * group has become quiet. So a small state that differs is found within a minute. Slow digests are compared
   * by time less often: after one that takes a second, the pause is about 100 seconds. Replicas with different
   * values compare at the indexes that they have in common.
   *
   * Without this option, a replica leaves out as many of the multiples of 4096 as it takes to keep digests
   * to about a twentieth of the time, which the replicas on a host share. With the option, a replica leaves
   * out no multiple, however long they take.
   *
   * @default 4096
   */
  readonly digestEveryCount?: number;
}

/** The same options, with the default filled in. */
export interface CompleteDigestOptions extends Required<DigestOptions> {
  /** Whether `digestEveryCount` is only the default, so that slow digests may be left out. */
  readonly skipsSlowDigests?: boolean;
}

const everyCountMax = 2 ** 30;
const everyCountDefault = 4096;

/** Fills in the default. Throws `invalid_options` for a value of the wrong type or range. */
export function validateDigestOptions(options: DigestOptions): CompleteDigestOptions {
  const digestEveryCount = atLeastOne(
    "digestEveryCount",
    options.digestEveryCount ?? everyCountDefault,
  );
  // Only with powers of two are all multiples of a larger value also multiples of a smaller one.
  if (digestEveryCount > everyCountMax || !Number.isInteger(Math.log2(digestEveryCount))) {
    refuse(`digestEveryCount must be a power of two up to 2^30: got ${digestEveryCount}`);
  }
  return { digestEveryCount, skipsSlowDigests: digestEveryCount !== options.digestEveryCount };
}

/** The interval of comparison: digests may be compared at its multiples; 0 if they are not compared. */
export function digestEveryCountOf(
  options: Required<DigestOptions> & {
    readonly stateMachine: Pick<StateMachine<never, unknown>, "digest">;
  },
): number {
  return options.stateMachine.digest === undefined ? 0 : options.digestEveryCount;
}

/** Whether states are also compared by time, given the interval. A long one asks for few digests. */
export function comparesByTime(everyCount: number): boolean {
  return everyCount > 0 && everyCount <= everyCountDefault;
}

/** The first index from `index` on at which states are compared, given the interval. */
export function nextDigestIndex(index: LogIndex, everyCount: number): LogIndex {
  const isYoung = index <= everyCount && everyCount <= everyCountDefault;
  return isYoung ? 2 ** Math.ceil(Math.log2(index)) : Math.ceil(index / everyCount) * everyCount;
}
