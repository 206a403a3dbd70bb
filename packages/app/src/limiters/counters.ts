import { type AdapterCounters, countersKey } from "@quorate/coordinate";
import { hasCode } from "@quorate/core";
import type { RawStore } from "@quorate/store";

/** Until a store has had a call with a tolerance, none of its counts is late. */
export function countersOf(
  raw: RawStore & { readonly [countersKey]?: AdapterCounters },
): AdapterCounters {
  return (
    raw[countersKey] ?? {
      change: (increment, options) => raw.increment(increment, options),
      report: () => undefined,
      takeBack: () => false,
    }
  );
}

/**
 * Resolves with undefined if an increment is refused for its `min` or `restarts`: by a group that is
 * still in format 3, or by a server of 0.3.0, which does not know those fields.
 */
export function unlessTooOld<T>(increment: Promise<T>): Promise<T | undefined> {
  return increment.catch((error: unknown) => {
    const isTooOld = hasCode(error, "unsupported_version") || hasCode(error, "invalid_argument");
    if (isTooOld) return undefined;
    throw error;
  });
}
