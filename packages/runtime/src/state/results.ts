import { isPromiseLike } from "../api/state-machine.ts";
import { bytesOf } from "../options/bytes.ts";

/** Results of a state machine, available now or later. */
export type Given = readonly Uint8Array[] | Promise<readonly Uint8Array[]>;

/**
 * Runs `steps`, each of which yields what a state machine returns, and is resumed with its results. Returns
 * a promise only if one of them is one.
 */
export function inTurn(
  steps: Generator<Given, readonly Uint8Array[], readonly Uint8Array[]>,
): Given {
  for (let step = steps.next(); ;) {
    if (step.done === true) return step.value;
    const given = step.value;
    if (isPromiseLike(given)) return finish(steps, given);
    step = steps.next(given);
  }
}

async function finish(
  steps: Generator<Given, readonly Uint8Array[], readonly Uint8Array[]>,
  first: PromiseLike<readonly Uint8Array[]>,
): Promise<readonly Uint8Array[]> {
  let step = steps.next(await first);
  while (step.done !== true) step = steps.next(await step.value);
  return step.value;
}

/** Whether a state machine, which may be written in JavaScript, returned valid results. */
function isResults(results: unknown, count: number): results is readonly Uint8Array[] {
  if (!Array.isArray(results) || results.length !== count) return false;
  // Not `every`, which skips holes.
  for (let offset = 0; offset < count; offset++) {
    if (!(results[offset] instanceof Uint8Array)) return false;
  }
  return true;
}

/**
 * The results that a state machine returned for `count` entries. Strings, which only JavaScript returns,
 * stand for their UTF-8. Throws a `TypeError` for anything else.
 */
export function checked(given: readonly Uint8Array[], count: number): readonly Uint8Array[] {
  if (isResults(given, count)) return given;
  const results = Array.isArray(given) ? Array.from(given, (one) => bytesOf("a result", one)) : [];
  if (isResults(results, count)) return results;
  throw new TypeError(`apply must return ${count} results, one per entry, each a Uint8Array`);
}

/** Reports how `work` ended, even if it is a foreign promise whose `then` throws. */
export async function settle<T>(
  work: PromiseLike<T>,
  onValue: (value: T) => void,
  onError: (error: unknown) => void,
): Promise<void> {
  let value: T;
  try {
    value = await work;
  } catch (error) {
    onError(error);
    return;
  }
  onValue(value);
}
