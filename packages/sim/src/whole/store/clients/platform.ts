import type { StorePlatform } from "@quorate/coordinate";
import type { Clock } from "@quorate/runtime";
import type { Draw } from "../../../engine/draw.ts";

/** What a typed store needs in a simulated process. All its text is ASCII. */
export function platformOf(clock: Clock, draw: Draw): StorePlatform {
  return {
    clock,
    random: { uint32: () => draw.below(2 ** 16) * 2 ** 16 + draw.below(2 ** 16) },
    encodeText: String,
    decodeText: String,
    newAbortController,
  };
}

type Aborter = ReturnType<StorePlatform["newAbortController"]>;

/** The simulator has no `AbortController`. */
export function newAbortController(refresh?: () => void): Aborter {
  const listeners = new Set<() => void>();
  let end: { readonly reason: unknown } | undefined;
  const signal: unknown = {
    get aborted() {
      refresh?.();
      return end !== undefined;
    },
    get reason() {
      return end?.reason;
    },
    addEventListener: (_: "abort", listener: () => void) => listeners.add(listener),
    removeEventListener: (_: "abort", listener: () => void) => listeners.delete(listener),
  };
  return {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the store uses no more of a signal
    signal: signal as Aborter["signal"],
    abort(reason) {
      if (end !== undefined) return;
      end = { reason };
      for (const listener of listeners) listener();
    },
  };
}
