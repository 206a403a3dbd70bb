import { at } from "@quorate/scripts/at";
import { callAtRate } from "../calling.ts";
import { Samples } from "../samples.ts";
import type { NetworkGroup } from "./group.ts";
import type { CallKind, Timing } from "./tasks.ts";

/** A call that has ended. */
export interface Call extends Timing {
  /** How many calls began before this one. */
  readonly number: number;
  readonly kind: CallKind;
  /** The member at which the call was made. */
  readonly id: number;
  /** When the call began, by `performance.now()` of this process. */
  readonly startMs: number;
}

/**
 * Has the members `ids` take turns at small calls during `work`: two writes for each read, without waiting
 * for answers. `work` gets a growing list of the calls that have ended. Resolves with all calls, in the
 * order in which they began.
 */
export async function callDuring(
  group: NetworkGroup,
  ids: readonly number[],
  work: (calls: readonly Call[]) => Promise<unknown>,
  perSecond = 30,
): Promise<readonly Call[]> {
  const calls: Call[] = [];
  const errors: unknown[] = [];
  let [count, isOver] = [0, false];
  const call = async (): Promise<void> => {
    const number = count++;
    const kind = Math.floor(number / ids.length) % 3 === 2 ? "read" : "write";
    const id = at(ids, number % ids.length);
    const startMs = performance.now();
    calls.push({ number, kind, id, startMs, ...(await group.ask(id, "time", kind)) });
  };
  await Promise.all([
    work(calls).finally(() => (isOver = true)),
    callAtRate(call, {
      perSecond,
      isOver: () => isOver || errors.length > 0,
      onFailure: (error) => errors.push(error),
    }),
  ]);
  if (errors.length > 0) throw errors[0];
  return calls.sort((a, b) => a.startMs - b.startMs);
}

/** The time of a call. One that has failed counts as endless. */
export function timeOf({ ms, failure }: Timing): number {
  return failure === undefined ? ms : Infinity;
}

/** The times of the writes among `calls`. */
export function writeTimesOf(calls: readonly Call[]): Samples {
  return new Samples(calls.filter(({ kind }) => kind === "write").map(timeOf));
}

/** How many of `calls` have failed. */
export function failedCountOf(calls: readonly Timing[]): number {
  return calls.filter(({ failure }) => failure !== undefined).length;
}

/** How many of `calls` have failed in each way. */
export function failuresOf(calls: readonly Call[]): Readonly<Record<string, number>> {
  const counts: Record<string, number> = {};
  for (const { kind, id, failure } of calls) {
    const name = `${kind} at ${id}: ${failure ?? ""}`;
    if (failure !== undefined) counts[name] = (counts[name] ?? 0) + 1;
  }
  return counts;
}
